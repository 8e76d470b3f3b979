/**
 * Decides which clock determines a backup's age. A small host without a real-time clock resumes from the time of its
 * last shutdown until a time server responds, so newer backups appear to be from the future. Pure.
 */

import type { BackupView } from '../../model/cluster/storage.ts';
import { formatDuration, HOUR_MS } from '../../util/units.ts';

/** A smaller offset may be just a slow response, and is irrelevant for a backup's age. */
const SIGNIFICANT_OFFSET_MS = 300_000;
/** Two clocks agree when they differ by less than this. */
const AGREE_MS = 60_000;

/** The offset between this host's clock and the clocks of the online nodes. */
export interface ClusterClock {
  /** How far the nodes' clocks are ahead of this host's, ms. */
  readonly aheadMs: number;
  /** At least two nodes agree and no backup is newer than their time, so ages are computed from their time. */
  readonly isSure: boolean;
}

/**
 * Compares the clocks. `aheads`: how far each node's clock is ahead of this host's; `made`: the creation times of all
 * backups on the storage. Null: the offset is small.
 */
export function clusterClock(
  aheads: readonly number[],
  made: readonly number[],
  now: number,
): ClusterClock | null {
  const sorted = aheads.toSorted((a, b) => a - b);
  const aheadMs = sorted[Math.floor(sorted.length / 2)];
  if (aheadMs === undefined || Math.abs(aheadMs) < SIGNIFICANT_OFFSET_MS) return null;
  const agreeing = sorted.filter((skew) => Math.abs(skew - aheadMs) <= AGREE_MS);
  const isYounger = made.some((at) => at > now + aheadMs + AGREE_MS);
  return { aheadMs, isSure: agreeing.length >= 2 && agreeing.length * 2 > sorted.length && !isYounger };
}

/** Whether a node's clock is so far from this host's that nothing may be deleted for its age. */
export function contradictsHost(aheadMs: number): boolean {
  return Math.abs(aheadMs) >= HOUR_MS;
}

/** When the backup was created, by this host's clock. */
export function createdAtByHostClock({ at, clock }: Pick<BackupView, 'at' | 'clock'>): number {
  return clock?.isSure === true ? at - clock.aheadMs : at;
}

/**
 * Whether the backup may appear to be from the future only because of this host's clock: the nodes, or the only
 * remaining node, have a different time, so the backup's age is unknown.
 */
export function isClockInDoubt({ at, clock }: Pick<BackupView, 'at' | 'clock'>, now: number): boolean {
  return clock !== undefined && !clock.isSure && at <= now + clock.aheadMs + AGREE_MS;
}

export function clockSkewText({ at, clock }: Pick<BackupView, 'at' | 'clock'>, now: number): string {
  const aheadMs = clock?.aheadMs ?? 0;
  return `dated ${formatDuration(at - now)} in the future by the clock of the ProxWarden host, which is ${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'behind' : 'ahead of'} the nodes`;
}
