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
  writeSync,
} from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';
import { fileExists, isOnClusterFs, secondNameOf, settleReplacements } from './cluster-files.ts';
import { syncDirectory } from './directory.ts';
import { keepsChanging, NotAFileError, readRegularFile } from './read-file.ts';

interface ReplaceOptions {
  readonly mode: number;
  /** False: a power loss may leave the file empty or partial. Default: true. */
  readonly sync?: boolean;
  readonly beforeReplace?: ((temp: string) => void) | undefined;
}

/**
 * Replaces a file, or a link, which is not followed. `mode` is subject to the umask. `beforeReplace` gets the path of
 * the new file once that is complete and synced; if it throws, the old file stays. The new name survives a power loss
 * once the directory has been synced, too (syncDirectory). If this throws, nothing has changed. Returns the file's
 * bytes, which on pmxcfs may end in padding.
 */
export function replaceFile(path: string, text: string | Buffer, options: ReplaceOptions): Buffer {
  const bytes = typeof text === 'string' ? Buffer.from(text) : text;
  if (isOnClusterFs(path) && fileExists(path)) return replaceOnCluster(path, bytes, options);
  replaceByRename(path, bytes, options);
  return bytes;
}

/** Up to this size, one write is one transaction of pmxcfs. */
export const IN_PLACE_MAX_BYTES = 64 * 1024;

/** What the readers of each format ignore at its end. */
const PADDING: Readonly<Record<string, string>> = { '.gz': '\0', '.json': ' ', '.yaml': '\n', '.yml': '\n' };

const IN_PLACE_ATTEMPTS = 3;

/**
 * Avoids the gap of a rename (cluster-files.ts) by writing in place. Truncating would be a second transaction, so
 * shorter content is padded. Other content gets the second name first, under which readers find it during the gap.
 */
function replaceOnCluster(path: string, bytes: Buffer, options: ReplaceOptions): Buffer {
  settleReplacements(dirname(path), basename(path));
  const padding = PADDING[extname(path)];
  let present = readRegularFile(path).bytes;
  for (let attempt = 0; attempt < IN_PLACE_ATTEMPTS; attempt += 1) {
    const length = Math.max(bytes.length, present.length);
    if (length > IN_PLACE_MAX_BYTES || (length > bytes.length && padding === undefined)) {
      replaceByRename(secondNameOf(path), bytes, options);
      renameSync(secondNameOf(path), path);
      return bytes;
    }
    const padded = Buffer.concat([bytes, Buffer.alloc(length - bytes.length, padding)]);
    const file = openSync(path, 'r+');
    try {
      // A repetition only repairs the first write, so nothing may prevent it.
      if (attempt === 0) options.beforeReplace?.(path);
      writeSync(file, padded, 0, length, 0);
    } finally {
      closeSync(file);
    }
    // A joining node's database may have brought a longer file since the read. Its end would corrupt the content.
    present = readRegularFile(path).bytes;
    if (present.length === length || !padded.equals(present.subarray(0, length))) return padded;
  }
  throw keepsChanging(path);
}

function replaceByRename(path: string, text: Buffer, { mode, sync, beforeReplace }: ReplaceOptions): void {
  // The new file is in the same directory, since a rename does not cross file systems. Nobody can guess its name and
  // put a link there; two writers, even on two hosts, never get the same one; and programs that scan a directory (cron,
  // node_exporter) ignore it.
  const temp = join(dirname(path), `.${basename(path)}.${process.pid}.${randomBytes(4).toString('hex')}.tmp`);
  try {
    writeNew(temp, text, mode, sync);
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
    !isOnClusterFs(path) &&
    old?.isFile() === true &&
    (old.uid === us || (us === 0 && old.uid === statSync(dirname(path)).uid));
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

function writeNew(path: string, text: string | Buffer, mode: number, sync = true): void {
  const file = openSync(path, 'wx', mode);
  try {
    writeFileSync(file, text);
    if (sync) fsyncSync(file);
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
