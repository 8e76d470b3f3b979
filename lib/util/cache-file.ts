/**
 * Cache files that save the next command from repeating work. Anybody with write access could feed a run false data, so
 * a file is used only in a directory that nobody else can write to.
 */

import { createHash } from 'node:crypto';
import { lstatSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { readRegularText } from './read-file.ts';

/** The cached value; null: nothing usable. The file's first line is the digest of the rest. */
export function readCacheFile(file: string): unknown {
  try {
    if (!isTrustedDirectory(dirname(file))) return null;
    const text = readRegularText(file);
    const end = text.indexOf('\n');
    const json = text.slice(end + 1);
    if (end === -1 || text.slice(0, end) !== sha256Hex(json)) return null;
    const value: unknown = JSON.parse(json);
    return value;
  } catch {
    // There is no such file yet, or this user may not read it. Then the command only takes longer.
    return null;
  }
}

/** Whether only root or this user can write to the directory (store.ts refuses any other directory later on). */
function isTrustedDirectory(folder: string): boolean {
  const { uid, mode } = lstatSync(folder);
  return (uid === 0 || uid === process.geteuid?.()) && (mode & 0o022) === 0;
}

/** Writes the value to the file, if this user owns the state directory. */
export function writeCacheFile(file: string, value: object): void {
  const json = JSON.stringify(value);
  const temp = `${file}.${process.pid}.tmp`;
  try {
    // When root reads another user's state, it leaves no files there.
    if (lstatSync(dirname(file)).uid !== process.geteuid?.()) return;
    writeFileSync(temp, `${sha256Hex(json)}\n${json}`, { mode: 0o600, flag: 'wx' });
    // Not synced: a file that a power loss has torn fails its digest check.
    renameSync(temp, file);
  } catch {
    // The disk may be full. The state, which is written next, reports that where it matters.
    rmSync(temp, { force: true });
  }
}

export function sha256Hex(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
