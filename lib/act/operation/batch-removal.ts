/** Removes several items one by one, in one journaled operation. A failed removal does not stop the others. */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { ActContext } from './context.ts';
import { beginManualOperation, endManualOperation } from './manual-operation.ts';
import { runStep, type Step } from './steps.ts';

export interface RemovalBatch {
  readonly kind: 'cleanup' | 'prune';
  readonly reason: string;
  /** A short description of the operation, for display. */
  readonly what: string;
  readonly verb: 'delete' | 'remove';
  /** A step that has to come before all removals. */
  readonly first?: Step;
  /** The removals in their order. */
  readonly each: readonly { readonly name: string; readonly run: Step['run'] }[];
  /** Steps after the removals. They fail independently too. */
  readonly last?: readonly Step[];
}

export interface RemovalResult {
  /** Names, in the order of their removal. */
  readonly removed: readonly string[];
  /** One message for each item that could not be removed. */
  readonly failures: readonly string[];
}

/**
 * Throws errors that prevent the operation from starting, and those that only interrupt it in this process
 * (outcome.ts).
 */
export async function removeEach(
  context: ActContext,
  guest: ProtectedGuest,
  { kind, reason, what, verb, first, each, last = [] }: RemovalBatch,
): Promise<RemovalResult> {
  const removed: string[] = [];
  const failures: string[] = [];
  const steps = [
    ...(first === undefined ? [] : [first.name]),
    ...each.map(({ name }) => `${verb} ${name}`),
    ...last.map(({ name }) => name),
  ];
  const own = beginManualOperation(context, guest, { kind, reason, action: null }, { what, steps });
  const message = (): string => [`${removed.length} of ${each.length} ${verb}d`, ...failures].join('; ');
  const attempt = async (name: string, step: Step): Promise<boolean> => {
    try {
      await runStep(own, step);
      return true;
    } catch (error) {
      rethrowUnlessStepFailed(error, context.signal);
      failures.push(`${name}: ${messageOf(error)}`);
      return false;
    }
  };
  try {
    if (first !== undefined) await runStep(own, first);
    for (const { name, run } of each)
      if (await attempt(name, { name: `${verb} ${name}`, run })) removed.push(name);
    for (const step of last) await attempt(step.name, step);
  } catch (error) {
    if (context.signal?.aborted === true) endManualOperation(own, 'cancelled', message());
    throw error;
  }
  endManualOperation(own, failures.length > 0 ? 'failed' : 'done', message());
  return { removed, failures };
}
