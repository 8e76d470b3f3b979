/**
 * Records copies that an operation abandons and cannot delete, so that later runs recognize them as ProxWarden's own.
 */

import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { attemptsOf, type AbandonedCopy } from '../../model/copies/abandoned-copy.ts';
import type { AttemptCopy } from '../../model/copies/attempt-copy.ts';
import { plannedSource } from '../../model/copies/copy-source.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { hasCopy, hasTakenOver } from '../../model/phase.ts';
import { emptyGuestState } from '../../model/state/empty-state.ts';
import type { OperationContext } from '../operation/steps.ts';
import { requestedRestoreStep } from './restore/interrupted-restore.ts';

/** The record of the current attempt's copy; null if the operation has not touched that vmid. */
export function asAttempt(
  context: OperationContext,
  copy: AttemptCopy,
  action: FailoverAction,
): AbandonedCopy | null {
  const { op } = context;
  const restore = requestedRestoreStep(context, copy);
  const takenAt = copy.vmid === plannedSource(action).vmid ? op.data.takenAt : undefined;
  const kept = action.kept !== undefined && isSameLocation(action.kept, copy) ? action.kept : undefined;
  const since = restore?.startedAt ?? takenAt ?? kept?.since;
  if (since === undefined) return null;
  // Otherwise the vmid may have gone to another host's restore, and that host may have started its copy.
  const isOwn = hasCopy(op) || restore?.task?.ran === true;
  const attempt: AbandonedCopy = { ...copy, phase: 'restored', operation: op.id, since };
  return isOwn && !hasTakenOver(op) ? { ...attempt, unstarted: true } : attempt;
}

/** The copies that this operation has left behind. */
export function copiesAbandonedBy({ state, op }: OperationContext): AbandonedCopy[] {
  return attemptsOf(state.read().containers[op.container]).filter(({ operation }) => operation === op.id);
}

export function isAbandoned(context: OperationContext, copy: AttemptCopy): boolean {
  return copiesAbandonedBy(context).some((left) => isSameLocation(left, copy));
}

export function recordAttempt(context: OperationContext, attempt: AbandonedCopy): Promise<void> {
  return replaceAttempts(context, attempt, [attempt]);
}

export function forgetAttemptAt(context: OperationContext, copy: AttemptCopy): Promise<void> {
  return replaceAttempts(context, copy, []);
}

async function replaceAttempts(
  { state, op }: OperationContext,
  at: AttemptCopy,
  by: readonly AbandonedCopy[],
): Promise<void> {
  await state.update((s) => {
    const record = s.containers[op.container] ?? emptyGuestState();
    const others = attemptsOf(record).filter((attempt) => !isSameLocation(attempt, at));
    s.containers[op.container] = { ...record, attempts: [...others, ...by] };
  });
}
