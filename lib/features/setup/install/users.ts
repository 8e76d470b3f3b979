/** Finds the users who can run the service, and what they may read. */

import { SERVICE_USER } from '../../../system/accounts.ts';
import { checkedShell, uncheckedShell, type CommandEnv } from './run.ts';

/** A user's uid; null: there is no such user on this machine. */
export async function userId(runtime: CommandEnv, user: string): Promise<number | null> {
  const { exitCode, stdout } = await uncheckedShell(runtime)`id -u -- ${user}`;
  return exitCode === 0 && /^\d+\n?$/.test(stdout) ? Number(stdout) : null;
}

/** The name of the user with that uid; null: there is no such user on this machine. */
export async function userName(runtime: CommandEnv, uid: number): Promise<string | null> {
  const { exitCode, stdout } = await uncheckedShell(runtime)`id -un -- ${String(uid)}`;
  return exitCode === 0 ? stdout.trim() : null;
}

/** Creates the user as the Debian package does, without a login. Throws FailedError. */
export async function createServiceUser(runtime: CommandEnv): Promise<void> {
  const home = ['--no-create-home', '--home-dir', '/var/lib/proxwarden'];
  await checkedShell(
    runtime,
  )`useradd --system --user-group ${home} --shell /usr/sbin/nologin ${SERVICE_USER}`;
}

const LIST_UNREADABLE_SCRIPT = 'for path; do [ -r "$path" ] || printf "%s\\n" "$path"; done';

/** The paths that a user can't read. Requires root. Throws FailedError. */
export async function unreadableFor(
  runtime: CommandEnv,
  user: string,
  paths: readonly string[],
): Promise<string[]> {
  const printed = await checkedShell(
    runtime,
  )`runuser -u ${user} -- sh -c ${LIST_UNREADABLE_SCRIPT} sh ${paths}`;
  return printed.split('\n').filter((line) => line !== '');
}
