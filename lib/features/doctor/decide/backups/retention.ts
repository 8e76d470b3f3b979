/** Plans the retention for a backup job that will run more often, so that it still covers the same periods. Pure. */

import { retainingRules } from '../../../../decide/backups/prune.ts';
import type { BackupJob, Retention, KnownStorage } from '../../../../model/cluster/storage.ts';
import type { RetentionPolicy } from '../../../../model/inventory/inventory.ts';
import { DAY_MS, WEEK_MS } from '../../../../util/units.ts';

/** No advice is given for a job that keeps more backups than this by count. */
const MAX_ADVISED_COUNT = 100;

/** The retention as numbers; null: the job keeps all, or has no rule. */
export function retentionPolicyOf(rules: Retention): RetentionPolicy | null {
  const count = (rule: keyof RetentionPolicy): number => rules[`keep-${rule}`] ?? 0;
  const keep: RetentionPolicy = {
    last: count('last'),
    hourly: count('hourly'),
    daily: count('daily'),
    weekly: count('weekly'),
    monthly: count('monthly'),
    yearly: count('yearly'),
  };
  return rules['keep-all'] === 1 || maxRetainedCount(keep) === 0 ? null : keep;
}

/** The retention that a job applies: its own, else that of its storage. Null: none. Undefined: it is unreadable. */
export function jobRetention(
  job: BackupJob,
  storages: readonly Pick<KnownStorage, 'storage' | 'retention'>[],
): RetentionPolicy | null | undefined {
  const storage = storages.find((each) => each.storage === job.storage) ?? { retention: {} };
  const rules = job.retention ?? storage.retention;
  return rules && retentionPolicyOf(rules);
}

/** The maximum number of backups retained per guest. */
export function maxRetainedCount(keep: RetentionPolicy): number {
  return keep.last + keep.hourly + keep.daily + keep.weekly + keep.monthly + keep.yearly;
}

/** Formats the retention, for example `keep-hourly=24,keep-daily=7`. */
export function retentionText(keep: RetentionPolicy): string {
  return (['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const)
    .flatMap((rule) => (keep[rule] === 0 ? [] : [`keep-${rule}=${keep[rule]}`]))
    .join(',');
}

/**
 * The retention for a job that runs every `everyMs` instead of at `runs` (minutes of the week). `keep-last: 7` covers a
 * week with a nightly job, but only seven hours with an hourly one. A rule that counts runs is therefore converted to
 * hours, days or weeks, depending on the old interval. Every run of the last day is kept as well. Returns null if that
 * would keep too many backups.
 */
export function retentionFor(
  keep: RetentionPolicy,
  runs: readonly number[],
  everyMs: number,
): RetentionPolicy | null {
  const counted = keep.last + keep.hourly + keep.daily;
  if (counted > MAX_ADVISED_COUNT || runs.length === 0) return null;
  const runsPerDay = Math.ceil(DAY_MS / everyMs);
  const later = { weekly: keep.weekly, monthly: keep.monthly, yearly: keep.yearly };
  if (runs.length === 1)
    return { ...later, last: 0, hourly: runsPerDay, daily: 0, weekly: counted + keep.weekly };
  const { last, hourly, daily } = keep;
  const hours = retentionSpanMs({ ...EMPTY_POLICY, last, hourly }, runs) / everyMs;
  return {
    ...later,
    last: 0,
    // Backups that are less than a day apart are kept by the hour.
    hourly: runs.length > 7 ? Math.max(runsPerDay, Math.ceil(hours) + 1) : runsPerDay,
    daily: Math.ceil(retentionSpanMs({ ...EMPTY_POLICY, last, hourly, daily }, runs) / DAY_MS) + 1,
  };
}

const EMPTY_POLICY: RetentionPolicy = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };

/** The longest time between the newest and the oldest retained backup at any point of the week, in milliseconds. */
function retentionSpanMs(keep: RetentionPolicy, runs: readonly number[]): number {
  const weeks =
    Math.ceil(maxRetainedCount(keep) / new Set(runs.map((minute) => Math.floor(minute / 1440))).size) + 2;
  const times = Array.from({ length: weeks }, (_, week) =>
    // The first Monday after the epoch.
    runs.map((minute) => 4 * DAY_MS + week * WEEK_MS + minute * 60_000),
  )
    .flat()
    .toReversed();
  return Math.max(
    ...runs.map((_, skipped) => {
      const until = times.slice(skipped);
      const oldest = retainingRules(until, keep).findLastIndex((rule) => rule !== null);
      return (until[0] ?? 0) - (until[oldest] ?? until[0] ?? 0);
    }),
  );
}
