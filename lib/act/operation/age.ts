/**
 * Calculates the age of an operation, excluding time spent waiting. An operation that is too old is abandoned, because
 * too much may have changed.
 */

import { ARCHIVE_STEPS } from '../../model/copies/kept-archive.ts';
import type { Operation } from '../../model/operation.ts';
import { TRANSFER_STEP } from '../../model/state/copying.ts';
import { HOUR_MS, MINUTE_MS } from '../../util/units.ts';

/** If runs are further apart than this, it is unknown whether the operation had to wait for the whole gap. */
const GAP_MS = 15 * MINUTE_MS;

/** Records that the operation has only waited since the last such record, or since this run resumed it (`begunAt`). */
export function recordWait({ steps, data }: Waiting, begunAt: number, now: number): void {
  const { ms, at } = data.waited ?? { ms: waitedBetweenMs(steps, 0, begunAt), at: begunAt };
  const since = Math.max(Math.min(now - at, GAP_MS), waitedBetweenMs(steps, at, now));
  data.waited = { ms: ms + since, at: now };
}

/** The operation's age in ms, without its waits. */
export function operationAgeMs(
  { createdAt, steps, data }: Waiting & Pick<Operation, 'createdAt'>,
  now: number,
): number {
  const { ms, at } = data.waited ?? { ms: 0, at: 0 };
  return now - createdAt - ms - waitedBetweenMs(steps, at, now);
}

export function isWaitStep(name: string): boolean {
  return name.startsWith('wait for ') || name === TRANSFER_STEP;
}

interface Waiting {
  readonly steps: Operation['steps'];
  readonly data: Pick<Operation['data'], 'waited'>;
}

/** How long an unfinished step of an archive may still be running its task. */
const ARCHIVE_STEP_MS = 4 * HOUR_MS;

/**
 * The time (ms) between `from` and `until` that steps spent waiting for a slot, another backup, other guests, a long task
 * or the copying of an archive, or archiving an original while the guest kept running.
 */
function waitedBetweenMs(steps: Operation['steps'], from: number, until: number): number {
  const isArchiving = (name: string): boolean => name === ARCHIVE_STEPS.create || name === ARCHIVE_STEPS.test;
  return steps
    .map(({ name, startedAt, endedAt, waitingAt, task }) => {
      const seenAt = task?.runningAt ?? waitingAt ?? startedAt;
      const isWait = isWaitStep(name) || isArchiving(name);
      const end = isWait ? (endedAt ?? seenAt + (isArchiving(name) ? ARCHIVE_STEP_MS : 0)) : seenAt;
      return Math.min(end, until) - Math.max(startedAt, from);
    })
    .reduce((sum, ms) => sum + Math.max(ms, 0), 0);
}
