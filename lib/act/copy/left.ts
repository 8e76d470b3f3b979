/** Records copies that an operation gives up and cannot delete, so that later runs recognize them as ProxWarden's own. */
import { samePlace } from '../../decide/copies/clusters-and-vmids.ts';
import { attemptsOf, withAttempts, type Attempt } from '../../model/attempt.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { emptyContainerState } from '../../model/state.ts';
import type { OperationContext } from '../operation/steps.ts';
import type { Copy } from './copy.ts';
import { restoreRequestOf } from './cut-short.ts';

/** The record of the present attempt's copy; null: the operation has not touched that vmid. */
export function asAttempt(context: OperationContext, copy: Copy, action: FailoverAction): Attempt | null {
  const { op } = context;
  const restore = restoreRequestOf(context, copy);
  const takenAt = copy.vmid === action.standby?.vmid ? op.data.takenAt : undefined;
  const kept = action.kept !== undefined && samePlace(action.kept, copy) ? action.kept : undefined;
  const since = restore?.startedAt ?? takenAt ?? kept?.since;
  if (since === undefined) return null;
  // Otherwise the vmid may have gone to another host's restore, and that host may have started its copy.
  const isOwn = op.data.restored || restore?.task?.ran === true;
  const attempt: Attempt = { ...copy, phase: 'restored', operation: op.id, since };
  return isOwn && !op.data.startAsked ? { ...attempt, unstarted: true } : attempt;
}

/** The copies that this operation has left behind. */
export function leftBy({ state, op }: OperationContext): Attempt[] {
  return attemptsOf(state.read().containers[op.container]).filter(({ operation }) => operation === op.id);
}

export function isLeft(context: OperationContext, copy: Copy): boolean {
  return leftBy(context).some((left) => samePlace(left, copy));
}

export function rememberAttempt(context: OperationContext, attempt: Attempt): Promise<void> {
  return replace(context, attempt, [attempt]);
}

export function forgetAttemptAt(context: OperationContext, copy: Copy): Promise<void> {
  return replace(context, copy, []);
}

async function replace({ state, op }: OperationContext, at: Copy, by: readonly Attempt[]): Promise<void> {
  await state.update((s) => {
    const record = s.containers[op.container] ?? emptyContainerState();
    const others = attemptsOf(record).filter((one) => !samePlace(one, at));
    s.containers[op.container] = withAttempts(record, [...others, ...by]);
  });
}
