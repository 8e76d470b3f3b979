/** Decides how a rolled-back failover ends, and what the operator is advised to do next. */

import { attemptNumber, stopAttemptsAdvice } from '../../decide/brakes/failure-policy.ts';
import { repairOf } from '../../decide/brakes/repair.ts';
import { repairAdvice, TRIES_BEFORE_ALERT } from '../../decide/gates/retry.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { Copy, FailoverAction } from '../../model/decision.ts';
import type { Operation } from '../../model/operation.ts';
import { stepsAt, isRollbackOfFailure } from '../../model/phase.ts';
import { stepLabel } from '../../model/step-names.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { hintOf, messageOf } from '../../util/errors.ts';
import { copiesAbandonedBy } from '../copy/abandoned.ts';
import { PeerRecoveryError } from '../copy/start/start-gate.ts';
import { failedOutcome, isRepeated } from '../operation/failure.ts';
import { ActionRequiredError, stepAfter, type OperationOutcome } from '../operation/outcome.ts';
import type { OperationContext } from '../operation/steps.ts';
import { isUnreachableError } from './unreachable-target.ts';

/** Returns the outcome of a rollback in which steps have failed. */
export function incompleteOutcome(
  action: FailoverAction,
  cause: unknown,
  failures: ReadonlyMap<string, unknown>,
): OperationOutcome {
  const ofSource = failures.size === 1 ? failures.get('undo: source') : undefined;
  // The other instance yields to a source that has newer data, and a later poll starts that.
  if (ofSource instanceof PeerRecoveryError)
    return { status: 'cancelled', text: `${messageOf(cause)}; ${messageOf(ofSource)}` };
  // Nothing is left to revert: the guest is now like any other of its failed node.
  if (isUnreachableError(ofSource))
    return {
      status: 'cancelled',
      text: `${action.from.node} has failed during the move: ${messageOf(cause)}`,
    };
  return {
    status: 'failed',
    text: `${messageOf(cause)}; the rollback also failed: ${[...failures].map(([name, error]) => `${stepLabel(name)}: ${messageOf(error)}`).join('; ')}`,
    next: stepAfter(cause),
  };
}

/** Returns the outcome of a complete rollback: the error state if another move would not help, otherwise cancelled. */
export function revertedOutcome(
  context: OperationContext,
  action: FailoverAction,
  cause: unknown,
): OperationOutcome {
  const { op } = context;
  const { from } = action;
  // A guest that has not stopped was not started again, and may still be shutting down.
  const hasStopped = stepsAt(op, 'stopSource').every(({ status }) => status !== 'failed');
  const isBack =
    op.data.weStopped &&
    (hasStopped || op.steps.some(({ name, task }) => name === 'undo: source' && task !== null));
  const text = [
    messageOf(cause),
    ...(isBack ? [`${guestLabel(from)} is running on ${from.node} again`] : []),
    ...keptDataNotes(op, from),
  ].join('; ');
  // A copy whose node failed is no evidence that the checks are wrong.
  const unverified = stepsAt(op, 'verify').filter(({ status }) => status === 'failed');
  if (unverified.length > copiesAbandonedBy(context).filter(({ unstarted }) => unstarted !== true).length)
    return failedOutcome(context, 'checks', text, failedChecksAdvice(context, action));
  // Without `next`, a failed step has its advice in its error's hint, or in the alert of its sick node.
  const { repeats } = op.data;
  const needsAdvice = repeats === undefined || repeats.next !== undefined;
  const hint = stepAfter(cause);
  const next = hint ?? repairAdvice(op.container, repairOf(op));
  if (action.mode === 'automatic' && needsAdvice && !isRepeated(context, 'source'))
    return failedOutcome(context, 'source', text, next);
  if (cause instanceof ActionRequiredError) return failedOutcome(context, 'source', text, cause.hint);
  return {
    status: 'cancelled',
    text,
    next: hint ?? hintOf(cause) ?? adviceIfRepeated(context, action) ?? undefined,
  };
}

/** Clients may have written to a copy before it was withdrawn, and the source lacks that. */
function keptDataNotes(op: Operation, { type }: Copy): string[] {
  const notes = stepsAt(op, 'start').flatMap(({ status, task }) =>
    task?.upid != null && (status === 'done' || task.ran === true) && op.data.started.includes(task.vmid)
      ? `${guestLabel({ type, vmid: task.vmid })} on ${task.node} may have run, and keeps any data that it has written`
      : [],
  );
  return [...new Set(notes)];
}

/** Returns advice for the owner once a move from an online node has failed: a manual one, or an automatic one repeatedly. */
function adviceIfRepeated(
  { op, state }: OperationContext,
  { mode, sourceAlive }: FailoverAction,
): Advice | null {
  if (op.data.repeats !== undefined || !sourceAlive || !isRollbackOfFailure(op)) return null;
  const repair = repairAdvice(op.container, repairOf(op));
  if (mode === 'by-hand') return repair;
  const tries = attemptNumber(state.read().containers[op.container]?.undone, op);
  return mode === 'automatic' && tries >= TRIES_BEFORE_ALERT
    ? advice`${repair}; ${stopAttemptsAdvice(op.container)}`
    : null;
}

/** Advice after every copy has failed its checks. They are in doubt only if the source had failed them too. */
function failedChecksAdvice(
  { op, guest: { name, checks } }: OperationContext,
  { from, target }: FailoverAction,
): Advice {
  if (op.data.wasHealthy === true)
    return `${name} passed its checks on ${from.node}, so look for the cause on ${target.node}`;
  return advice`the checks failed on the copy too, so run ${proxwarden('check', name)} and verify that the ${checks.length === 1 ? 'check is' : 'checks are'} correct`;
}
