/** Reads a remote's branches, and explains why it cannot be used. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { readRegularText } from '../../../util/read-file.ts';
import { shellWord } from '../../../util/text.ts';
import { credentialsIn } from '../../../util/url.ts';
import type { Git } from '../system/git.ts';

export interface RemoteBranches {
  /** The commit of each branch, by its full ref. */
  readonly commits: ReadonlyMap<string, string>;
  /** The ref of the default branch, if that exists. */
  readonly head: string | undefined;
  readonly failure: string | null;
}

/** `options`: git's own, such as `-c`. */
export async function readBranches(
  git: Git,
  remote: string,
  options: readonly string[] = [],
): Promise<RemoteBranches> {
  const { stdout, failure } = await git.contact(
    remote,
    ...options,
    'ls-remote',
    '--symref',
    '--',
    remote,
    'HEAD',
    'refs/heads/*',
  );
  const lines = [...stdout.matchAll(/^(\w+)\t(refs\/heads\/.*)/gm)];
  const commits = new Map(lines.map(([, commit = '', ref = '']) => [ref, commit]));
  return { commits, head: /^ref: (\S+)\tHEAD$/m.exec(stdout)?.[1], failure };
}

export function branchName(ref: string): string {
  return ref.replace('refs/heads/', '');
}

/** git exits with 128 for all of these, so only its text tells them apart. */
const CAUSES = [
  {
    id: 'host-key',
    pattern: /host key|HOST IDENTIFICATION/i,
    why: "the forge's SSH host key is unknown or has changed",
    fix: 'verify that key, and follow the instructions of ssh',
  },
  {
    id: 'certificate',
    pattern: /certificate/i,
    why: "the forge's certificate is not trusted",
    fix: 'renew it, or install its CA on this host',
  },
  {
    id: 'denied',
    pattern:
      /Permission denied[ ,]+(\(|please)|Authentication failed|could not read (Username|Password)|not authorized|marked as read only|permission denied for|returned (error: )?40[13]/i,
    why: "the forge refuses this host's credentials",
    fix: 'register its deploy key or renew its token',
  },
  {
    id: 'missing',
    pattern: /repository.* not found|find repository|not appear to be a git repository/i,
    why: 'the repository does not exist, or this host may not see it',
    fix: 'restore the access, or correct the URL in .git/config',
  },
  {
    id: 'rejected',
    pattern: /rejected\]|hook declined/,
    why: 'the forge has rejected the push',
    fix: 'lift the protection of the branch for this push',
  },
] as const;
const UNREACHABLE = {
  id: 'unreachable',
  why: 'the forge is unreachable',
  fix: 'check the forge and the network',
} as const;

export function causeOf(failure: string): (typeof CAUSES)[number] | typeof UNREACHABLE {
  return CAUSES.find(({ pattern }) => pattern.test(failure)) ?? UNREACHABLE;
}

/** A warning if other users can read a credential in one of the clone's URLs. Throws the system's errors. */
export function exposedCredential(clone: string): { readonly text: string; readonly next: string } | null {
  const file = join(clone, '.git', 'config');
  const urls = readRegularText(file).match(/\w+:\/\/\S+/g) ?? [];
  if ((statSync(file).mode & 0o044) === 0 || urls.flatMap(credentialsIn).length === 0) return null;
  return {
    text: `other users can read the password or token in the URL in ${file}`,
    next: `use a deploy key or git's credential store instead, or run \`chmod 600 ${shellWord(file)}\``,
  };
}
