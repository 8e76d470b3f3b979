/** Measures the time between a guest's backups, and finds jobs that fall behind their schedule. Pure. */

import { createdAtByHostClock } from '../../../../decide/backups/clocks.ts';
import { isFrequentJob, jobIntervalMs } from '../../../../decide/backups/job-interval.ts';
import { isFrequentStorage } from '../../../../model/cluster/frequent-storage.ts';
import { apiResponds } from '../../../../model/cluster/node-online.ts';
import type { BackupJob, BackupView } from '../../../../model/cluster/storage.ts';
import type { Copy } from '../../../../model/decision.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { DAY_MS, formatDuration, formatSpan, HOUR_MS, MINUTE_MS } from '../../../../util/units.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFacts, DoctorFinding } from '../facts.ts';
import { survivingStorages } from './placement.ts';
import { jobRetention } from './retention.ts';

const MAX_MEASURED_BACKUPS = 12;
/** The time that a backup may take before it is listed as complete. */
const RUN_MS = 5 * MINUTE_MS;

function lateAfterMs(everyMs: number): number {
  return 2 * everyMs + RUN_MS;
}

/** The interval of each enabled frequent job, by its `cluster/storage`. */
export function frequentJobIntervals({ clusters }: DoctorFacts): Record<string, number> {
  return Object.fromEntries(
    Object.entries(clusters).flatMap(([cluster, { jobs }]) =>
      (jobs ?? [])
        .filter((job) => job.enabled && isFrequentJob(job))
        .map((job) => [`${cluster}/${job.storage ?? ''}`, jobIntervalMs(job)]),
    ),
  );
}

/**
 * Whether a guest's newest backup has become late within the last hour. After that, either a check has reported it, or
 * the job is not meant to include the guest.
 */
export function hasJustFallenBehind(
  backups: readonly BackupView[],
  { vmid, everyMs, now }: { readonly vmid: number; readonly everyMs: number; readonly now: number },
): boolean {
  const times = backups.filter((b) => b.vmid === vmid && b.unfinished === null).map(createdAtByHostClock);
  const lateMs = now - Math.max(...times) - lateAfterMs(everyMs);
  return lateMs > 0 && lateMs <= HOUR_MS;
}

export interface BackupGaps {
  /** The most frequent job of the guest. */
  readonly job: BackupJob;
  /** The times between its newest backups, shortest first. */
  readonly gapsMs: readonly number[];
  /** The age of the newest backup; null: there is none. */
  readonly ageMs: number | null;
}

/** Null: no job backs up the copy to these storages. */
export function measureBackupGaps(
  { clusters, observation, at: now }: DoctorFacts,
  { cluster, vmid }: Pick<Copy, 'cluster' | 'vmid'>,
  storages: readonly string[],
): BackupGaps | null {
  const [job] = (clusters[cluster]?.jobs ?? [])
    // The five-minute job is easily forgotten after a pause, because the nightly one still covers the guest.
    .filter(({ enabled, storage }) => enabled || isFrequentStorage(storage))
    .filter((each) => storages.includes(each.storage ?? '') && each.guests.includes(vmid))
    .filter((each) => Number.isFinite(jobIntervalMs(each)))
    .toSorted((a, b) => jobIntervalMs(a) - jobIntervalMs(b));
  if (job === undefined) return null;
  const backups = observation.backups
    .filter((b) => b.cluster === cluster && b.vmid === vmid && storages.includes(b.storage))
    .filter(({ unfinished }) => unfinished === null)
    .toSorted((a, b) => b.at - a.at);
  const ofJob = backups.filter(({ storage }) => storage === job.storage);
  const since = ofJob.slice(0, unprunedCount(job, clusters[cluster]?.storages ?? [])).at(-1)?.at ?? Infinity;
  const times = backups.map(({ at }) => at).filter((at) => at >= since);
  return {
    job,
    gapsMs: times
      .slice(1)
      .map((at, index) => (times[index] ?? at) - at)
      .toSorted((a, b) => a - b),
    ageMs: backups[0] === undefined ? null : now - createdAtByHostClock(backups[0]),
  };
}

/** How many of the newest backups are consecutive runs. Between older ones, the gaps come from pruning. */
function unprunedCount(job: BackupJob, storages: Parameters<typeof jobRetention>[1]): number {
  const keep = jobRetention(job, storages);
  // A backup server may prune by rules that the API does not show.
  if (keep == null) return isFrequentJob(job) ? MAX_MEASURED_BACKUPS : 2;
  const everyMs = jobIntervalMs(job);
  const count = keep.last + (everyMs >= HOUR_MS ? keep.hourly : 0) + (everyMs >= DAY_MS ? keep.daily : 0);
  return Math.min(count, MAX_MEASURED_BACKUPS);
}

/**
 * Checks jobs that run at least hourly; for the others, `backup.maxAge` applies soon enough. A single long gap that has
 * ended, as during a nightly job, is no finding.
 */
export function checkBackupGaps({ inventory, facts, clusters }: DoctorContext): DoctorFinding[] {
  const late = clusters
    .flatMap(({ containers }) => containers)
    .flatMap(({ guest, at, isProtected }) => {
      if (!isProtected || at === null || !apiResponds(facts.observation.clusters[at.cluster], at.node))
        return [];
      const measured = measureBackupGaps(facts, at, survivingStorages(inventory, facts, guest, at));
      if (measured?.ageMs == null) return [];
      const { job, gapsMs, ageMs } = measured;
      const everyMs = jobIntervalMs(job);
      const usualMs = gapsMs.length < 3 ? 0 : (gapsMs[Math.floor((gapsMs.length - 1) / 2)] ?? 0);
      const isLate = everyMs <= HOUR_MS && (ageMs > lateAfterMs(everyMs) || usualMs > 2.5 * everyMs);
      return isLate ? [{ name: guest.name, at, job, gapMs: Math.max(ageMs, usualMs) }] : [];
    });
  return [...groupBy(late, ({ job }) => job)].flatMap(([job, guests]) => {
    const cluster = guests[0]?.at.cluster ?? '';
    const nodes = listed([...new Set(guests.map(({ at }) => at.node))]);
    const gap = formatSpan(Math.max(...guests.map(({ gapMs }) => gapMs)));
    return finding(
      'backup-gap',
      { cluster, kind: 'cluster', name: cluster },
      `the gap between backups of ${listed(guests.map(({ name }) => name))} has grown from ${formatDuration(jobIntervalMs(job))} to ${gap}`,
      job.enabled
        ? `read the log of the last task of job ${job.id} on ${nodes}: it may fail, take too long, or wait for another backup`
        : `job ${job.id} is disabled; delete it, or enable it on a node:`,
      job.enabled ? [] : [`pvesh set /cluster/backup/${job.id} --enabled 1`],
    );
  });
}
