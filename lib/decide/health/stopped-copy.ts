/** Recognizes a guest that is not running although its last checks have passed. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Operation } from '../../model/operation.ts';
import { hasBegun, phaseOf, stepsAt } from '../../model/phase.ts';
import type { GuestState } from '../../model/state/state.ts';
import { copyName } from '../copies/names.ts';

/**
 * Why a healthy guest must not be shown as such: it was stopped after the last poll, or something else responds at its
 * address. Null: nothing contradicts its health. `op`: its running operation.
 */
export function whyNotRunning(
  { verdict, current, lastHealthyAt, countedAt }: GuestState,
  observation: Observation | null,
  op: Operation | undefined,
): string | null {
  if (verdict?.kind !== 'healthy' || current === null) return null;
  const stopped = `${copyName(current)} is stopped`;
  if (op?.kind === 'failover')
    return hasBegun(op, 'stopSource') && ['stopping', 'restoring', 'restored'].includes(phaseOf(op))
      ? stopped
      : null;
  const detail = observation === null ? undefined : detailOfCopy(observation, current);
  if (detail?.status !== 'stopped') return null;
  // An operation may have started the copy since this observation.
  const isOutdated = (lastHealthyAt ?? 0) > Math.max(detail.readAt, countedAt ?? 0);
  return isOutdated ? null : stopped;
}

/** The move that has stopped the guest since it last passed its checks. `polledAt`: when it was last checked. */
export function unverifiedMove(
  { lastHealthyAt }: GuestState,
  operations: readonly Operation[],
  polledAt: number,
): Operation | undefined {
  return operations.findLast((op) => {
    const stop = op.kind === 'failover' && op.data.weStopped ? stepsAt(op, 'stopSource').at(-1) : undefined;
    if (stop === undefined || polledAt > (op.endedAt ?? Infinity)) return false;
    return (stop.endedAt ?? stop.startedAt) > (lastHealthyAt ?? 0);
  });
}
