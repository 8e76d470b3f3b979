/** Runs git in a clone with its owner's credentials. It never prompts, and runs no git hook. */

import type { Runtime } from '../../../model/runtime.ts';
import { MAX_COMMIT_MIB } from '../../../system/commit-limits.ts';
import { gitEnvironment } from '../../../system/git-environment.ts';
import { sh, type CommandResult, type Sh } from '../../../system/sh.ts';
import { FailedError } from '../../../util/errors.ts';
import { plainText, shellWord } from '../../../util/text.ts';
import { credentialsIn, withoutCredentials } from '../../../util/url.ts';

/** A hung fetch ends before the next scheduled one starts. */
export const GIT_TIMEOUT_MS = 45_000;

const ENVIRONMENT = {
  LC_ALL: 'C',
  GIT_TERMINAL_PROMPT: '0',
  GIT_ASKPASS: '',
  SSH_ASKPASS_REQUIRE: 'never',
  GCM_INTERACTIVE: 'never',
  GIT_LITERAL_PATHSPECS: '1',
  // A read must not lock the index while the owner works in the clone.
  GIT_OPTIONAL_LOCKS: '0',
};

const SETTINGS = [
  // These two may point at files of the commit.
  'core.hooksPath=/dev/null',
  'core.fsmonitor=',
  'submodule.recurse=false',
  'diff.autoRefreshIndex=true',
  'core.fsync=all',
  // A download is then one file, whose size can be limited.
  'fetch.unpackLimit=1',
  // systemd would kill a background process, and its locks would stay.
  'gc.autoDetach=false',
].flatMap((setting) => ['-c', setting]);

/** Keeps a command line below the kernel's limit. */
const PATHS_PER_CALL = 200;

export interface Git {
  readonly clone: string;
  /** A shell with git's environment. */
  readonly $: Sh;
  /** Like `attempt`, for a command that contacts the remote, which may be given by its name or URL. */
  contact(remote: string, ...args: string[]): Promise<CommandResult>;
  /** Accepts any exit code. */
  attempt(...args: string[]): Promise<CommandResult>;
  /** Returns the output without its last line break. Rejects with FailedError, as do the following. */
  run(...args: string[]): Promise<string>;
  /** For a command whose output is separated by NUL. */
  list(...args: string[]): Promise<string[]>;
  /** Runs nothing if there is no path. */
  forPaths(paths: readonly string[], ...args: string[]): Promise<void>;
  withIndex(file: string): Git;
  /** A command line for the operator, in backticks. Each part has the arguments of one git command. */
  advice(...parts: string[]): string;
}

export function openGit(clone: string, env: Runtime['env'], signal: AbortSignal, index?: string): Git {
  const $ = sh({
    env: {
      ...gitEnvironment(env),
      ...ENVIRONMENT,
      ...(index === undefined ? {} : { GIT_INDEX_FILE: index }),
    },
    timeoutMs: GIT_TIMEOUT_MS,
    signal,
  });
  const git: Git = {
    clone,
    $,
    async contact(remote, ...args) {
      const blocks = String((MAX_COMMIT_MIB * 1024 ** 2) / 512);
      const result = await $`ulimit -c 0; ulimit -f ${blocks}; git -C ${clone} ${SETTINGS} ${args}`;
      if (result.failure === null) return result;
      const url = (await git.attempt('ls-remote', '--get-url', '--', remote)).stdout.trim();
      return withCleanFailure(result, credentialsIn(url));
    },
    attempt: async (...args) => withCleanFailure(await $`git -C ${clone} ${SETTINGS} ${args}`, []),
    async run(...args) {
      const { stdout, failure } = await git.attempt(...args);
      if (failure === null) return stdout.replace(/\n$/, '');
      throw new FailedError(`git ${args[0] ?? ''} failed in ${clone} (${failure})`, {
        hint: `check ${git.advice('status')}, and that one user owns all files of the clone`,
      });
    },
    list: async (...args) => (await git.run(...args)).split('\0').filter((entry) => entry !== ''),
    async forPaths(paths, ...args) {
      for (let start = 0; start < paths.length; start += PATHS_PER_CALL)
        await git.run(...args, '--', ...paths.slice(start, start + PATHS_PER_CALL));
    },
    withIndex: (file) => openGit(clone, env, signal, file),
    advice: (...parts) => `\`${parts.map((args) => `git -C ${shellWord(clone)} ${args}`).join(' && ')}\``,
  };
  return git;
}

/** git and curl quote the remote's URL, or pieces of it if a password contains a separator. */
function withCleanFailure(result: CommandResult, secrets: readonly string[]): CommandResult {
  if (result.failure === null || result.timedOut || result.stderr === '') return result;
  const pieces = secrets.flatMap((secret) => secret.split(/[:@/?#\s]/)).filter((piece) => piece.length >= 4);
  const text = pieces.reduce((rest, piece) => rest.replaceAll(piece, '***'), result.stderr.slice(0, 10_000));
  const lines = withoutCredentials(text).replaceAll(/\b(?:fatal|error): |Please make sure you have[^]*/g, '');
  return { ...result, failure: plainText(lines, 300).replace(/\.$/, '') };
}
