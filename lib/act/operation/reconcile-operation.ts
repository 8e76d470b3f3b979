/** Runs a small reconcile operation, journaling its steps and reporting the result. */

import type { OldCopy } from '../../model/events.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { endOperation } from '../../model/phase.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { ActContext } from './context.ts';
import { createOperation } from './create.ts';
import { runStep, type Step } from './steps.ts';

interface Options {
  readonly data?: Partial<Operation['data']>;
  readonly describeOldCopy?: () => Promise<OldCopy>;
  readonly isTidying?: boolean;
  /** Not even another notification mentions it. */
  readonly isQuiet?: boolean;
  /** No later run repeats it after a failure. */
  readonly isOnce?: boolean;
}

/** For a change of ProxWarden's own leftovers and records, which is no reason for a notification. */
export const TIDYING = { isTidying: true } as const;

/**
 * Returns a function that runs the operation and resolves to whether it succeeded. A failed step is reported, and the
 * next run retries. Errors that are not step failures are rethrown.
 */
export function reconcileAction(
  guest: ProtectedGuest,
  reason: string,
  steps: readonly Step[],
  { data = {}, describeOldCopy, isTidying = false, isQuiet = false, isOnce = false }: Options = {},
): (context: ActContext) => Promise<boolean> {
  return async (context) => {
    const { operations, runtime, reporter } = context;
    const op = createOperation(context, guest, { kind: 'reconcile', reason, action: null, data });
    try {
      for (const step of steps) await runStep({ ...context, op, guest }, step);
      const oldCopy = await describeOldCopy?.();
      endOperation(op, 'done', runtime.clock.now());
      reporter.report({
        kind: 'reconciled',
        container: guest.name,
        text: reason,
        [INTERNAL]: { isTidying, isQuiet },
        ...(oldCopy === undefined ? {} : { oldCopy }),
      });
    } catch (error) {
      rethrowUnlessStepFailed(error, context.signal);
      endOperation(op, 'failed', runtime.clock.now());
      reporter.report({
        kind: 'note',
        level: 'warn',
        container: guest.name,
        text: `${reason}: ${messageOf(error)}${isOnce ? '' : '; the next run retries'}`,
      });
    }
    operations.save(op);
    return op.status === 'done';
  };
}
