/** Detects handed-over operations that make no progress because their detached process is killed every time. */

import type { Operation } from '../../model/operation.ts';
import { countDoneSteps } from '../../model/phase.ts';
import type { ActContext } from './context.ts';

/** After this many processes without progress, another one would not help. */
const MAX_STALLED_HANDOVERS = 2;

/**
 * Journals that the operation is being handed over. Returns false if earlier processes were killed before making
 * progress, in which case this run must execute the operation itself. Throws StateError.
 */
export function recordHandOver({ operations, reporter }: ActContext, op: Operation): boolean {
  const done = countDoneSteps(op);
  const before = op.handedOver?.done === done ? op.handedOver.times : 0;
  if (before < MAX_STALLED_HANDOVERS) {
    op.handedOver = { times: before + 1, done };
    operations.save(op);
    return true;
  }
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: op.container,
    text: `${op.id} was detached ${before} times, and each process was killed before it made progress; continuing in this run. To use --detach in a systemd unit, set KillMode=process`,
  });
  return false;
}

/** Records that the operation's process exited normally and was not killed. Throws StateError. */
export function clearHandOver({ operations }: ActContext, op: Operation): void {
  if (op.handedOver === undefined) return;
  delete op.handedOver;
  operations.save(op);
}
