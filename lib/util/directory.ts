/** Creates directories, and makes changes in them survive a power loss. */

import {
  realpathSync,
  closeSync,
  existsSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  statSync,
} from 'node:fs';
import { basename, join, dirname } from 'node:path';
import { errnoOf, trySyscall } from './errors.ts';

/**
 * Creates a directory with its parents, like `mkdir -p`; new ones get `mode` and survive a power loss. Throws the
 * system's error. Node's `recursive` is not used: it never returns below /proc, where mkdir reports ENOENT although the
 * parent exists (Node 20 to 24).
 */
export function createDirectory(folder: string, mode = 0o777): void {
  if (tryCreate(folder, mode)) return;
  createDirectory(dirname(folder), mode);
  if (!tryCreate(folder, mode)) throw cannotCreateError(folder);
}

/** Creates a directory in an existing one. The new directory survives a power loss. Throws the system's error. */
export function createSubdirectory(folder: string, mode: number): void {
  if (!tryCreate(folder, mode)) throw cannotCreateError(folder);
}

/** Makes added, removed and renamed entries of a directory survive a power loss. Throws the system's error. */
export function syncDirectory(folder: string): void {
  const handle = openSync(folder, 'r');
  try {
    fsyncSync(handle);
  } catch (error) {
    // Some network file systems cannot sync a directory. There the server takes care of it.
    if (errnoOf(error) !== 'EINVAL' && errnoOf(error) !== 'ENOTSUP') throw error;
  } finally {
    closeSync(handle);
  }
}

/** Whether nothing is at the path; false if that is unknown. It is several times cheaper than the error of another call. */
export function isAbsent(path: string): boolean {
  return trySyscall(() => lstatSync(path, { throwIfNoEntry: false }) === undefined) === true;
}

/** false: its parent is missing. */
function tryCreate(folder: string, mode: number): boolean {
  // It usually exists, and an error costs several times as much as this check.
  if (existsSync(`${folder}/.`)) return true;
  try {
    mkdirSync(folder, { mode });
  } catch (error) {
    // Another process may have been faster.
    if (errnoOf(error) === 'EEXIST' && statSync(folder).isDirectory()) return true;
    if (errnoOf(error) !== 'ENOENT' || dirname(folder) === folder) throw error;
    return false;
  }
  // Without this, a synced journal could be lost together with its directory.
  syncDirectory(dirname(folder));
  return true;
}

function cannotCreateError(folder: string): Error {
  return Object.assign(new Error(`cannot create the directory ${folder}`), { code: 'ENOENT' });
}

/** The path without symbolic links. Parts that don't exist yet have none. */
export function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    // If the directory can't be examined, the code that opens it reports the error.
    return errnoOf(error) === 'ENOENT' && dirname(path) !== path
      ? join(realPath(dirname(path)), basename(path))
      : path;
  }
}

/** From the top, without `/`. */
export function withAncestors(path: string): string[] {
  return dirname(path) === path ? [] : [...withAncestors(dirname(path)), path];
}
