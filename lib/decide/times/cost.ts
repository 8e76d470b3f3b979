/** Calculates the cost of a failover: downtime and data loss. Pure. */

import type { Operation } from '../../model/operation.ts';
import type { GuestState } from '../../model/state/state.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';

/** A failure is dated to the poll that has found it, unless the last sign of life is older than this. */
export const POLL_PRECISION_MS = 5 * MINUTE_MS;

export interface FailoverCost {
  /** From the first failure until the copy passed its checks. Null: no outage, as in a planned move. */
  readonly outageMs: number | null;
  /** How much earlier the outage may have begun. */
  readonly uncountedMs?: number | undefined;
  /** The backup's age when the service failed, which is the data loss. Null: none, or unknown. */
  readonly lostMs: number | null;
}

export function failoverCost({ kind, status, data }: Operation): FailoverCost {
  const { detectedAt, downSince, verifiedAt, answeredAt, backupAt, uncountedMs } = data;
  if (kind !== 'failover' || status !== 'done' || detectedAt === null)
    return { outageMs: null, lostMs: null };
  return {
    outageMs: verifiedAt === null ? null : (answeredAt ?? verifiedAt) - (downSince ?? detectedAt),
    ...(uncountedMs === undefined ? {} : { uncountedMs }),
    lostMs: backupAt === null ? null : Math.max(detectedAt - backupAt, 0),
  };
}

/** From the stop of a working guest until its copy passed its checks. Null: this is no completed planned move. */
export function plannedDowntimeMs({ status, steps, data }: Operation): number | null {
  const stop = steps.find(({ name }) => name === 'stop source');
  if (status !== 'done' || stop === undefined || data.detectedAt !== null || data.verifiedAt === null)
    return null;
  return Math.max((data.answeredAt ?? data.verifiedAt) - (stop.task?.requestedAt ?? stop.startedAt), 0);
}

/** The time before a guest's outage in which it was not seen up, because of a maintenance or a gap in the polls. */
export function uncountedTime({
  upUntil,
  downSince,
  firstFailureAt,
}: GuestState): Pick<FailoverCost, 'uncountedMs'> {
  const uncountedMs = (downSince ?? firstFailureAt ?? 0) - (upUntil ?? Infinity);
  return uncountedMs > POLL_PRECISION_MS ? { uncountedMs } : {};
}

export function outageText(ms: number, uncountedMs: number | undefined): string {
  return uncountedMs === undefined ? formatDuration(ms) : `up to ${formatDuration(ms + uncountedMs)}`;
}
