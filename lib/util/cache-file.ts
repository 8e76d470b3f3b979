/**
 * Files in which a command leaves what it has found out, so that the next one need not find it out again. Whoever can write
 * there can make a run believe anything, so a file counts only in a folder that is ours alone.
 */
import { createHash } from 'node:crypto';
import { lstatSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { readRegularFile } from './read-file.ts';

/** What the file remembers; null: nothing that can be used. The first line is the digest of the rest. */
export function readCacheFile(file: string): unknown {
  try {
    if (!isTrustedDirectory(dirname(file))) return null;
    const text = readRegularFile(file).bytes.toString('utf8');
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

/** Whether only root or this user can write into the folder (store.ts refuses any other folder later on). */
function isTrustedDirectory(folder: string): boolean {
  const { uid, mode } = lstatSync(folder);
  return (uid === 0 || uid === process.geteuid?.()) && (mode & 0o022) === 0;
}

/** Leaves the value in the file, if this user has a state folder. */
export function writeCacheFile(file: string, value: object): void {
  const json = JSON.stringify(value);
  const temp = `${file}.${process.pid}.tmp`;
  try {
    // When root looks at another user's state, it leaves nothing there.
    if (lstatSync(dirname(file)).uid !== process.geteuid?.()) return;
    writeFileSync(temp, `${sha256Hex(json)}\n${json}`, { mode: 0o600, flag: 'wx' });
    // Not synced: a file that a power loss has torn is not used.
    renameSync(temp, file);
  } catch {
    // The disk may be full. The state, which is written next, reports that where it matters.
    rmSync(temp, { force: true });
  }
}

export function sha256Hex(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
