/** Separates an outage from the one that a failover has just ended. Pure. */

import type { GuestState } from '../../model/state/state.ts';

/** A copy that has passed its checks has ended the downtime, even if it fails before the guest counts as up. */
export function withoutEndedOutage(record: GuestState): GuestState {
  const { downSince, current, lastHealthyAt, firstFailureAt, verdict } = record;
  if (verdict?.kind !== 'unhealthy' || downSince === null || current === null) return record;
  if (lastHealthyAt === null || firstFailureAt === null) return record;
  const hasEnded =
    downSince < current.since && current.since <= lastHealthyAt && lastHealthyAt < firstFailureAt;
  return hasEnded ? { ...record, downSince: firstFailureAt, upUntil: lastHealthyAt } : record;
}
