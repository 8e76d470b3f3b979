/**
 * Finds the owner of the state directory and switches to that user, because the timer's user could not read files that
 * root wrote there.
 */
import { statSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';

declare global {
  namespace NodeJS {
    interface Process {
      /** @types/node lacks it. */
      initgroups?(user: number, extraGroup: number): void;
    }
  }
}

/** The id shown for files whose owner is not mapped on this host, as on NFS or in containers. */
const NOBODY = 65_534;

/**
 * The user and group that own a directory, or will own it: a missing directory is created for the owner of its parent.
 * null: root, or an unknown owner.
 */
export function directoryOwner(folder: string): { readonly uid: number; readonly gid: number } | null {
  let found: Stats | undefined;
  try {
    found = statSync(folder, { throwIfNoEntry: false });
  } catch {
    // If the directory can't be examined, the code that opens it reports the error.
    return null;
  }
  if (found === undefined) return dirname(folder) === folder ? null : directoryOwner(dirname(folder));
  return found.uid === 0 || found.uid === NOBODY ? null : found;
}

/**
 * If running as root, switches permanently to the state directory's owner, like `sudo -u`. No effect for other users.
 */
export function becomeOwner(folder: string): void {
  if (process.geteuid?.() !== 0) return;
  const owner = directoryOwner(folder);
  if (owner === null) return;
  try {
    process.initgroups?.(owner.uid, owner.gid);
  } catch {
    // The owner has no entry in the user database.
    process.setgroups?.([owner.gid]);
  }
  process.setgid?.(owner.gid);
  process.setuid?.(owner.uid);
  // Set as sudo would, so that pauses and confirmations name the operator who ran the command (user-name.ts).
  process.env['SUDO_USER'] ??= 'root';
}

/**
 * Like becomeOwner, but only during `work`: afterwards the process is root again and can install. Processes that `work`
 * starts belong to root, since only the effective user changes.
 */
export async function runAsOwner<T>(folder: string, work: () => Promise<T>): Promise<T> {
  const owner = process.geteuid?.() === 0 ? directoryOwner(folder) : null;
  if (owner === null) return work();
  process.setegid?.(owner.gid);
  process.seteuid?.(owner.uid);
  try {
    return await work();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(0);
  }
}
