/**
 * Decides by whose clock a backup's age is counted. A small runner without a clock of its own goes on with the time
 * of its last shutdown until a time server answers, and backups that were made meanwhile seem to be from the future.
 * Pure.
 */
import type { BackupView } from '../../model/cluster/storage.ts';
import { formatDuration } from '../../util/units.ts';

/** A smaller difference is only a slow answer, and too little to matter for an age. */
const SIGNIFICANT_OFFSET_MS = 300_000;
/** Two clocks agree when they differ by less than this. */
const AGREE_MS = 60_000;

/** The difference between this machine's clock and those of the living nodes. */
export interface ClusterClock {
  /** How far the nodes' clocks are ahead of this machine's, ms. */
  readonly aheadMs: number;
  /** At least two nodes agree, and no backup is younger than their time, so ages are counted by it. */
  readonly isSure: boolean;
}

/**
 * Compares the clocks. `aheads`: how far each node's clock is ahead of this machine's; `made`: when all backups of
 * the storage were made. Null: the difference is small.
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

/** When the backup was made, by this machine's clock. */
export function createdAtByHostClock({ at, clock }: Pick<BackupView, 'at' | 'clock'>): number {
  return clock?.isSure === true ? at - clock.aheadMs : at;
}

/**
 * Whether the backup may be from the future only by this machine's clock: the nodes, or the only one that is left,
 * have another time, and nobody can say how old the backup is.
 */
export function isClockInDoubt({ at, clock }: Pick<BackupView, 'at' | 'clock'>, now: number): boolean {
  return clock !== undefined && !clock.isSure && at <= now + clock.aheadMs + AGREE_MS;
}

export function clockSkewText({ at, clock }: Pick<BackupView, 'at' | 'clock'>, now: number): string {
  const aheadMs = clock?.aheadMs ?? 0;
  return `made ${formatDuration(at - now)} in the future by the clock of this machine, which is ${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'behind' : 'ahead of'} that of the nodes`;
}
