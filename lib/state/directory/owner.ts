/** Finds the state's owner, and works as that user: the user of the timer could not read files that root has written there. */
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

/** The id of files whose owner is not known here: on NFS, in containers. */
const NOBODY = 65_534;

/**
 * The user and group that own a folder, or will: a missing folder is made for the owner of the one above. null: root, or an
 * unknown owner.
 */
export function directoryOwner(folder: string): { readonly uid: number; readonly gid: number } | null {
  let found: Stats | undefined;
  try {
    found = statSync(folder, { throwIfNoEntry: false });
  } catch {
    // If the folder can't be examined, the code that opens it refuses it with an explanation.
    return null;
  }
  if (found === undefined) return dirname(folder) === folder ? null : directoryOwner(dirname(folder));
  return found.uid === 0 || found.uid === NOBODY ? null : found;
}

/** Makes root the owner of the state folder from now on, as with `sudo -u`. Other users stay who they are. */
export function becomeOwner(folder: string): void {
  if (process.geteuid?.() !== 0) return;
  const owner = directoryOwner(folder);
  if (owner === null) return;
  try {
    process.initgroups?.(owner.uid, owner.gid);
  } catch {
    // The owner has no entry in the system's list of users.
    process.setgroups?.([owner.gid]);
  }
  process.setgid?.(owner.gid);
  process.setuid?.(owner.uid);
  // As sudo does: pauses and confirmations name the person who typed them (user-name.ts).
  process.env['SUDO_USER'] ??= 'root';
}

/**
 * The same for this work alone: afterwards root is root again, and can install. Processes that the work starts belong to root,
 * since only the effective user changes.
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
