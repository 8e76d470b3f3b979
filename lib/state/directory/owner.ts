/** The owner of the state directory. The service runs as that user, and could not read files that belong to root. */

import { lchownSync, statSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import { NOBODY, type User } from '../../system/as-user.ts';

/**
 * The user and group that own a directory, or will own it: a missing directory is created for the owner of its parent.
 * null: root, or an unknown owner.
 */
export function directoryOwner(folder: string): User | null {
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
 * Gives a file or directory that root has created to the owner of its parent. Only the setup commands and
 * `shell: local` need this, since other commands run as that user. Throws the system's error.
 */
export function giveToOwner(path: string): void {
  const owner = process.geteuid?.() === 0 ? directoryOwner(dirname(path)) : null;
  if (owner !== null) lchownSync(path, owner.uid, owner.gid);
}
