/**
 * `glanced`: an empty file whose mtime is the last healthy quick poll, so that quick polls need not write the state.
 */

import { closeSync, futimesSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errnoOf } from '../../util/errors.ts';
import { giveToOwner } from '../directory/owner.ts';

/** Each new mtime costs a commit of the file system's journal, so only every second poll is recorded. */
const MIN_GAP_MS = 15_000;

/**
 * Records a quick poll. `dir`: the directory for host-local files; `at`: epoch ms. Write errors are ignored, since full
 * runs detect a full disk.
 */
export function recordQuickPoll(dir: string, at: number, lastRunAt: number): void {
  try {
    if (at - lastPollAt(dir, lastRunAt) < MIN_GAP_MS) return;
    const file = openSync(join(dir, 'glanced'), 'a', 0o600);
    try {
      futimesSync(file, at / 1000, at / 1000);
      giveToOwner(join(dir, 'glanced'));
    } finally {
      closeSync(file);
    }
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
  }
}

/**
 * When the services were last polled, in epoch ms, given the last full run. Quick polls follow a full run for at most a
 * minute, so a later time comes from a copied directory or a clock change.
 */
export function lastPollAt(dir: string, lastRunAt: number): number {
  const polledAt = Math.round(statSync(join(dir, 'glanced'), { throwIfNoEntry: false })?.mtimeMs ?? 0);
  return polledAt > lastRunAt && polledAt <= lastRunAt + QUICK_POLL_WINDOW_MS ? polledAt : lastRunAt;
}

/** For this long after a full run, polling only the services is enough. */
export const QUICK_POLL_WINDOW_MS = 60_000;
