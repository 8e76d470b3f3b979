/** `glanced`: an empty file whose time says when a quick look last found all well. So these looks need not write the state. */
import { closeSync, futimesSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errnoOf } from './durable.ts';

/** Notes a quick look. `dir`: the folder with files that only this machine's runs use; `at`: epoch ms. Whole runs notice a full disk. */
export function recordQuickPoll(dir: string, at: number): void {
  try {
    const file = openSync(join(dir, 'glanced'), 'a', 0o600);
    try {
      futimesSync(file, at / 1000, at / 1000);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
  }
}

/**
 * When the services were last looked at, epoch ms, given the last whole run. Quick looks follow it for a minute at most, so a
 * later time belongs to a copied folder, or to a clock that was set.
 */
export function lastPollAt(dir: string, lastRunAt: number): number {
  const polledAt = Math.round(statSync(join(dir, 'glanced'), { throwIfNoEntry: false })?.mtimeMs ?? 0);
  return polledAt > lastRunAt && polledAt <= lastRunAt + QUICK_POLL_WINDOW_MS ? polledAt : lastRunAt;
}

/** For this long after a whole run it is enough to ask the services. */
export const QUICK_POLL_WINDOW_MS = 60_000;
