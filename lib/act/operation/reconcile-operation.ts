/** Runs a small operation of reconcile: its steps are journalled, and people are told. */
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { endOperation } from '../../model/phase.ts';
import type { ActContext } from './context.ts';
import { runStep, type Step } from './steps.ts';
import { createOperation } from './create.ts';

/**
 * Runs the operation and returns whether it has worked. People are told of a failure, and the next run tries again. Throws
 * errors that say nothing about the world.
 */
export async function runReconcileOperation(
  context: ActContext,
  guest: ProtectedGuest,
  reason: string,
  steps: (op: Operation) => Step[],
  data: Partial<Operation['data']> = {},
): Promise<boolean> {
  const { operations, runtime, reporter } = context;
  const op = createOperation(context, guest, { kind: 'reconcile', reason, action: null, data });
  try {
    for (const step of steps(op)) await runStep({ ...context, op, guest }, step);
    endOperation(op, 'done', runtime.clock.now());
    reporter.report({ kind: 'reconciled', container: guest.name, text: reason });
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    endOperation(op, 'failed', runtime.clock.now());
    reporter.report({
      kind: 'note',
      level: 'warn',
      container: guest.name,
      text: `${reason}: ${messageOf(error)}; the next run tries again`,
    });
  }
  operations.save(op);
  return op.status === 'done';
}
