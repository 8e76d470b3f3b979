/** Runs root's commands as the owner of the state directory, like `sudo -u`. */

import { directoryOwner } from '../state/directory/owner.ts';
import type { ExitCode } from '../util/errors.ts';
import type { Invocation } from './command.ts';
import { directoryArgs, inventoryDir, stateDir } from './directories.ts';

/** `flags`: the parsed command line. null: this process must run the command itself. */
export function delegateToOwner(
  flags: Readonly<Record<string, unknown>>,
  invocation: Invocation,
): Promise<ExitCode> | null {
  const { runAs, words = [], runtime, signal } = invocation;
  if (runAs === undefined) return null;
  const args = directoryArgs(flags);
  // The defaults depend on what a user can read, so the owner could arrive at other directories.
  const dirs = {
    PROXWARDEN_INVENTORY: inventoryDir(args, invocation),
    PROXWARDEN_STATE: stateDir(args, invocation),
  };
  const owner = directoryOwner(dirs.PROXWARDEN_STATE);
  return owner === null ? null : runAs(owner, words, { ...runtime.env, ...dirs }, signal);
}
