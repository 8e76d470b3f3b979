/** Calculates the cost of a failover: downtime and data loss. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { Operation } from '../../model/operation.ts';
import { stepsAt } from '../../model/phase.ts';
import type { Situation } from '../../model/situation.ts';
import type { GuestState } from '../../model/state/state.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { mayHaveWrittenUntil } from '../nodes/unreachable-since.ts';

/** A failure is dated to the poll that has found it, unless the last sign of life is older than this. */
export const POLL_PRECISION_MS = 5 * MINUTE_MS;

export interface FailoverCost {
  /** From the first failure until the copy passed its checks. Null: no outage, as in a planned move. */
  readonly outageMs: number | null;
  /** How much earlier the outage may have begun. */
  readonly uncountedMs?: number | undefined;
  /** The backup's age when the source last ran, which is the data loss. Null: none, or unknown. */
  readonly lostMs: number | null;
}

export function failoverCost(op: Operation): FailoverCost {
  const { kind, status, data } = op;
  const { detectedAt, downSince, verifiedAt, answeredAt, uncountedMs } = data;
  if (kind !== 'failover' || status !== 'done') return { outageMs: null, lostMs: null };
  // An operator may restore an earlier backup before any poll has seen a failure.
  const isEarlier = data.volid !== null && !restoresOwnBackup(data);
  if (detectedAt === null) return { outageMs: null, lostMs: isEarlier ? lostTimeMs(op) : null };
  return {
    outageMs: verifiedAt === null ? null : (answeredAt ?? verifiedAt) - (downSince ?? detectedAt),
    ...(uncountedMs === undefined ? {} : { uncountedMs }),
    lostMs: lostTimeMs(op),
  };
}

/** A guest keeps writing after its service has failed, so the loss lasts until it stopped. Null: no backup is known. */
export function lostTimeMs(op: Operation): number | null {
  const { data, steps, createdAt } = op;
  const { backupAt, ranUntil, detectedAt } = data;
  if (backupAt === null) return null;
  if (restoresOwnBackup(data)) return 0;
  const stop = steps.find(({ name, task }) => name === 'stop source' && task !== null);
  // So does the copy of an attempt that ran, and was given up.
  const givenUp = stepsAt(op, 'verify').at(-2);
  const until = givenUp?.endedAt ?? stop?.endedAt ?? ranUntil ?? detectedAt ?? createdAt;
  return Math.max(until - backupAt, 0);
}

/** The source's own backup may have been copied to a storage of the target. */
export function restoresOwnBackup({ volid, ownBackup }: Operation['data']): boolean {
  return volid !== null && ownBackup !== undefined && archiveOf(volid) === archiveOf(ownBackup);
}

/** The latest time at which a failover's source may have run, as far as is known when the failover begins. */
export function sourceRanUntil(
  { state, inventory, now }: Pick<Situation, 'state' | 'inventory' | 'now'>,
  { firstFailureAt, streak }: GuestState,
  { from, sourceAlive }: FailoverAction,
): number {
  if (streak?.kind === 'stopped') return streak.since;
  if (sourceAlive) return now;
  const seenAt = state.lastSeenOnline[nodeKey(from)] ?? 0;
  // Without quorum, no poll records since when a node is silent. But if it failed with its guest, the checks show that.
  const hasFailedWithNode =
    firstFailureAt !== null && streak?.kind !== 'failing' && seenAt <= firstFailureAt + MEMBERSHIP_LAG_MS;
  return hasFailedWithNode ? firstFailureAt : mayHaveWrittenUntil(state, inventory, from, now);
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
