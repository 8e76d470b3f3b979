/**
 * Routine writes, which only renew timestamps and statistics, are not synced. Each sync makes ext4 commit its journal,
 * which costs about 50 KiB, and an idle host would do that six times a minute.
 *
 * A power cut may undo such a write, or tear the file. So a synced copy stands by, which differs from the file only in
 * routine changes. Returning to it is as if the host had stopped at that time.
 */

import { lstatSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { trySyscall } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** A torn file loses the routine changes of at most this time. */
export const RESYNC_MS = 30 * MINUTE_MS;

export function syncedCopyOf(path: string): string {
  return join(dirname(path), `.${basename(path)}.synced`);
}

/** Whether the copy exists, and need not be renewed yet. The kernel has set its time, so this uses the real clock. */
export function isRecent(copy: string): boolean {
  const writtenAt = trySyscall(() => lstatSync(copy, { throwIfNoEntry: false }))?.mtimeMs;
  return writtenAt !== undefined && Math.abs(Date.now() - writtenAt) < RESYNC_MS;
}

/** Whether the content looks like a routine write that a power cut has interrupted: cut short, or with zeros. */
export function isTorn(bytes: Buffer): boolean {
  return bytes.includes(0) || bytes.toString('latin1', bytes.length - 2) !== '}\n';
}
