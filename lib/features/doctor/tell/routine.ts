/** The predictions in which nothing stands in the way, so that a few words describe them. Pure. */

import { targetLabel } from '../../../decide/copies/clusters-and-vmids.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Consequence } from '../decide/predictions/consequence.ts';

/** Whether the guest would recover without a risk, and would wait only for an operator's command or confirmation. */
export function isRoutine(consequence: Consequence): boolean {
  const { outcome, action, stuck, cause, needsConfirmation } = consequence;
  if (action === null || action.retire === 'risk-accepted') return false;
  if (cause !== undefined || consequence[INTERNAL]?.acceptedLoss !== undefined) return false;
  if (outcome !== 'by-hand') return outcome === 'automatic';
  return (
    stuck?.gate === 'auto' || (needsConfirmation && (stuck?.gate === 'proof' || stuck?.gate === 'quorum'))
  );
}

/** Whether an event that affects no node has the expected outcome. */
export function isUnremarkable(consequence: Consequence): boolean {
  const { event, outcome } = consequence;
  return event === 'service-dies'
    ? isRoutine(consequence)
    : event === 'runner-cut-off' && outcome === 'nothing';
}

/** `failover to pve2 after your confirmation`. The guests of `group` differ only in their targets. */
export function routineText(
  { outcome, action, needsConfirmation, runOn }: Consequence,
  group: readonly Consequence[],
): string {
  const targets = targetsText(group.flatMap((each) => each.action ?? []));
  const failover = `failover to ${action?.standby === undefined ? '' : 'the standby on '}${targets}`;
  if (outcome === 'automatic') return `automatic ${failover}`;
  return `${failover} after your ${needsConfirmation ? 'confirmation' : 'command'}${runOn === undefined ? '' : ` on ${runOn}`}`;
}

export function targetsText(actions: readonly FailoverAction[]): string {
  const targets = [
    ...new Set(actions.map(({ target, from }) => targetLabel(target, from.cluster))),
  ].toSorted();
  return [targets.slice(0, -1).join(', '), targets.at(-1)].filter(Boolean).join(' or ');
}
