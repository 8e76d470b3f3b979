/** Finds who, besides root, can change an inventory or a program. */

import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { NOBODY, type User } from '../../system/as-user.ts';
import { realPath, withAncestors } from '../../util/directory.ts';
import { trySyscall } from '../../util/errors.ts';
import { isInventoryFile } from './files.ts';

/** Stands for several users, such as a group. */
export const UNPRIVILEGED: User = { uid: NOBODY, gid: NOBODY };

/** Who can add, change or replace a file of the inventory. */
export function inventoryWriters(dir: string, trusted?: User): User[] {
  const names = trySyscall(() => readdirSync(dir))?.filter(isInventoryFile) ?? [];
  const paths = existsSync(dir) ? [dir, ...names.map((name) => join(dir, name))] : [];
  return paths.flatMap((path) => writersOf(path, trusted));
}

/** Who can change or replace the file. `trusted` and that user's group count as root. */
export function writersOf(path: string, trusted?: User): User[] {
  const real = realPath(path);
  return [path, real].flatMap(withAncestors).flatMap((part) => {
    const found = trySyscall(() => lstatSync(part));
    if (found === undefined) return [];
    const { uid, gid } = found;
    // In a directory with the sticky bit, users can't replace each other's files. A link's mode has no effect.
    const isSticky = part !== real && found.isDirectory() && (found.mode & 0o1000) !== 0;
    const mode = isSticky || found.isSymbolicLink() ? 0 : found.mode;
    if ((mode & 0o002) !== 0) return [UNPRIVILEGED];
    if (uid !== 0 && uid !== trusted?.uid) return [{ uid, gid: gid === 0 ? NOBODY : gid }];
    return gid !== 0 && gid !== trusted?.gid && (mode & 0o020) !== 0 ? [UNPRIVILEGED] : [];
  });
}
