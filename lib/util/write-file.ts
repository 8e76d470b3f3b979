/**
 * Writes files atomically: a reader, a full disk or a power loss never finds a partial file. Throws the system's
 * errors.
 */

import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  closeSync,
  fsyncSync,
  lstatSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { syncDirectory } from './directory.ts';
import { NotAFileError } from './read-file.ts';

/**
 * Replaces a file, or a link, which is not followed. `mode` is subject to the umask. `beforeReplace` gets the path of
 * the new file once that is complete and synced; if it throws, the old file stays. The new name survives a power loss
 * once the directory has been synced, too (syncDirectory). If this throws, nothing has changed.
 */
export function replaceFile(
  path: string,
  text: string | Buffer,
  { mode, beforeReplace }: { mode: number; beforeReplace?: ((temp: string) => void) | undefined },
): void {
  // The new file is in the same directory, since a rename does not cross file systems. Nobody can guess its name and
  // put a link there; two writers, even on two hosts, never get the same one; and programs that scan a directory (cron,
  // node_exporter) ignore it.
  const temp = join(dirname(path), `.${basename(path)}.${process.pid}.${randomBytes(4).toString('hex')}.tmp`);
  try {
    writeNew(temp, text, mode);
    beforeReplace?.(temp);
    renameSync(temp, path);
  } catch (error) {
    removeQuietly(temp);
    throw error;
  }
}

/**
 * Writes a file at a user-supplied path, as replaceFile does. The file keeps its owner, group and mode, unless it
 * belongs to neither this user nor the directory's owner; a new file gets its mode from the umask. Throws NotAFileError
 * for a device or a pipe (`/dev/stdout`), and leaves that untouched.
 */
export function rewriteFile(path: string, text: string): void {
  // Follows links: /dev/stdout is one.
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing !== undefined && !existing.isFile() && !existing.isDirectory()) throw new NotAFileError();
  const old = lstatSync(path, { throwIfNoEntry: false });
  const us = process.geteuid?.();
  const preserveOwner =
    old?.isFile() === true && (old.uid === us || (us === 0 && old.uid === statSync(dirname(path)).uid));
  replaceFile(path, text, {
    mode: 0o666,
    beforeReplace(temp) {
      if (!preserveOwner) return;
      const { uid, gid } = statSync(temp);
      if (uid !== old.uid || gid !== old.gid) chownSync(temp, old.uid, old.gid);
      chmodSync(temp, old.mode & 0o777);
    },
  });
  syncDirectory(dirname(path));
}

/**
 * Writes and syncs a file that must not exist yet (else EEXIST). `mode` is subject to the umask. If root writes it, it
 * belongs to the directory's owner, who could not read it otherwise.
 */
export function createFile(path: string, text: string, mode: number): void {
  writeNew(path, text, mode);
  if (process.geteuid?.() === 0) {
    const { uid, gid } = statSync(dirname(path));
    chownSync(path, uid, gid);
  }
  syncDirectory(dirname(path));
}

function writeNew(path: string, text: string | Buffer, mode: number): void {
  const file = openSync(path, 'wx', mode);
  try {
    writeFileSync(file, text);
    fsyncSync(file);
  } catch (error) {
    removeQuietly(path);
    throw error;
  } finally {
    closeSync(file);
  }
}

/**
 * Removes the temporary file after a failure. Errors are ignored so that the original one is reported: on a disk that
 * has become read-only, the removal fails too.
 */
function removeQuietly(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch {
    // The code that owns the directory removes such leftovers later (removeStaleTempFiles).
  }
}
