/** When operations last made progress. A wait for them is limited from that time, so their size does not end it. Pure. */

import type { Operation } from '../../model/operation.ts';
import { TRANSFER_STEP } from '../../model/state/copying.ts';

/** Epoch ms, and at least `since`. A running task or transfer counts, since it has its own limit; a step that is retried does not. */
export function lastProgressAt(
  operations: readonly Pick<Operation, 'createdAt' | 'steps'>[],
  since: number,
): number {
  const times = operations.flatMap(({ createdAt, steps }) => [
    createdAt,
    ...steps.flatMap(({ name, status, startedAt, endedAt, waitingAt, task }) => [
      status === 'done' ? (endedAt ?? startedAt) : startedAt,
      (name === TRANSFER_STEP ? waitingAt : task?.runningAt) ?? startedAt,
    ]),
  ]);
  return times.reduce((last, at) => Math.max(last, at), since);
}
