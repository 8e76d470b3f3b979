/**
 * Lets root run programs as another user. That takes a child process, since Debian's Node.js refuses to change its own
 * user. setpriv (util-linux) starts it, since the `uid` option of `spawn` drops the supplementary groups.
 */

import { spawn } from 'node:child_process';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import type { Runtime } from '../model/runtime.ts';
import { EXIT, FailedError, InputError, type ExitCode } from '../util/errors.ts';
import { SERVICE_DIRS, SERVICE_FILES } from './service-paths.ts';
import { sh } from './sh.ts';

/** Owns nothing. Files show it too if their owner is not mapped on this host, as on NFS or in containers. */
export const NOBODY = 65_534;

export interface User {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Passes an interruption on to the child. A terminal's SIGINT reaches both processes, so the child would take a
 * forwarded SIGINT for a second Ctrl-C.
 */
export const FORWARDED_STOP = 'SIGUSR2';

const $ = sh({ env: { PATH: '/usr/bin:/bin:/usr/sbin:/sbin', LC_ALL: 'C' }, timeoutMs: 60_000 });

/**
 * The words to put before a command so that it runs as `user`, and is killed when this process ends. Throws FailedError.
 */
export async function asUser({ uid, gid }: User): Promise<[string, ...string[]]> {
  const setpriv = (await $`sh -c ${'command -v setpriv'}`).stdout.trim();
  if (setpriv === '')
    throw new FailedError(`cannot switch to user ${uid}, because setpriv is missing`, {
      hint: 'install util-linux, or run the command as that user',
    });
  const isKnown = (await $`id -un -- ${String(uid)}`).exitCode === 0;
  const groups = isKnown ? '--init-groups' : '--clear-groups';
  return [setpriv, `--reuid=${uid}`, `--regid=${gid}`, groups, '--pdeathsig=KILL', '--'];
}

/** What every command reads: the terminal, the locale, trusted certificates and ProxWarden's own settings. */
const COMMON_VARIABLES =
  /^(PATH|TERM|NO_COLOR|TZ|LANG|LC_(ALL|CTYPE)|SUDO_USER|GITHUB_ACTIONS|JOURNAL_STREAM|NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR)|PROXWARDEN_(ALLOWED_HOOKS|DEBUG|LAB_NODE|JOB|HANDOVER|SCHEDULED))$/;

/** The other user can read the environment of its processes, and root's may contain unrelated secrets. */
export function variablesToPass(env: Runtime['env'], isNeeded?: (name: string) => boolean): Runtime['env'] {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => COMMON_VARIABLES.test(name) || isNeeded?.(name) === true),
  );
}

/** Runs a command line of this program as `user`, on the same terminal. Throws InputError and FailedError. */
export async function runSelfAs(
  user: User,
  args: readonly string[],
  env: Runtime['env'],
  signal: AbortSignal,
): Promise<ExitCode> {
  const [setpriv, ...ids] = await asUser(user);
  const flags = [...(await pingFlags(setpriv)), ...ids];
  const program = realpathSync(process.argv[1] ?? '');
  const { exitCode, failure } = await $`${setpriv} ${flags} test -r ${program}`;
  if (exitCode === 1)
    throw new InputError(`this command runs as user ${user.uid}, who cannot read ${program}`, {
      hint: 'move ProxWarden to a directory that all users can read, such as /opt',
    });
  if (failure !== null) throw new FailedError(`cannot switch to user ${user.uid}: ${failure}`);
  signal.throwIfAborted();
  const child = spawn(setpriv, [...flags, process.execPath, ...process.execArgv, program, ...args], {
    stdio: 'inherit',
    // Set as sudo would, so that pauses and confirmations name the operator.
    env: { SUDO_USER: 'root', ...env },
  });
  signal.addEventListener('abort', () => child.kill(FORWARDED_STOP));
  // At a prompt, Ctrl-Z suspends only the child, while the shell waits for this process.
  const followSuspension = (): void => {
    if (isSuspended(child.pid)) process.kill(process.pid, 'SIGTSTP');
  };
  process.on('SIGCHLD', followSuspension);
  const end = await new Promise<number | string | null>((resolve) => {
    child.once('error', ({ message }) => resolve(message));
    child.once('exit', (code, killedBy) => resolve(code ?? killedBy));
  });
  process.off('SIGCHLD', followSuspension);
  const code = Object.values(EXIT).find((known) => known === end);
  if (code !== undefined) return code;
  signal.throwIfAborted();
  throw new FailedError(`the command ended unexpectedly (${end ?? '?'})`, {
    hint: 'run `proxwarden status`; the next run resumes any operation that had started',
  });
}

/**
 * Passes on CAP_NET_RAW as the systemd unit does, since Debian's ping may need it. Cron does not, and `doctor` must see
 * what the service sees. In a container, root may lack the capability.
 */
async function pingFlags(setpriv: string): Promise<string[]> {
  if (existsSync(`${SERVICE_DIRS.cron}/${SERVICE_FILES.cron[0]}`)) return [];
  const flags = ['--inh-caps=+net_raw', '--ambient-caps=+net_raw'];
  return (await $`${setpriv} ${flags} true`).exitCode === 0 ? flags : [];
}

function isSuspended(pid: number | undefined): boolean {
  const status = `/proc/${String(pid)}/status`;
  return existsSync(status) && /^State:\s+T/m.test(readFileSync(status, 'utf8'));
}
