/**
 * Calculates how old an operation is. One that is too old is given up, since too much may have changed; time in which it only
 * waits does not count.
 */
import type { Operation } from '../../model/operation.ts';

/** If runs are further apart than this, they have not seen whether the operation still had to wait. */
const GAP_MS = 15 * 60_000;

/** Notes that the operation has only waited since the last note, or since this run went on with it (`begunAt`). */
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

interface Waiting {
  readonly steps: Operation['steps'];
  readonly data: Pick<Operation['data'], 'waited'>;
}

/** The time (ms) between two moments in which steps waited for a turn, for another backup, or for other containers. */
function waitedBetweenMs(steps: Operation['steps'], from: number, until: number): number {
  return steps
    .filter(({ name }) => name.startsWith('wait for '))
    .map(({ startedAt, endedAt }) => Math.min(endedAt ?? startedAt, until) - Math.max(startedAt, from))
    .reduce((sum, ms) => sum + Math.max(ms, 0), 0);
}
