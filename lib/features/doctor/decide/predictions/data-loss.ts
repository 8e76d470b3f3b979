/** Estimates the data loss when a node fails: everything written since the last scheduled backup. Pure. */

import { longestScheduleGap } from '../../../../decide/backups/schedule.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { DAY_MS } from '../../../../util/units.ts';
import { measureBackupGaps } from '../backups/backup-gaps.ts';
import { survivingStorages } from '../backups/placement.ts';
import type { DoctorFacts } from '../facts.ts';
import type { Consequence } from './consequence.ts';

/**
 * The longest interval between backups to these storages, in milliseconds; null: no backup is scheduled, or the schedule
 * can't be parsed.
 */
export function longestBackupInterval(
  jobs: readonly BackupJob[],
  vmid: number,
  storages: readonly string[],
): number | null {
  const gaps = jobs
    .filter((job) => job.enabled && storages.includes(job.storage ?? '') && job.guests.includes(vmid))
    .map((job) => (job.schedule === null ? null : longestScheduleGap(job.schedule)));
  const known = gaps.filter((gap) => gap !== null);
  // Several jobs together back up the guest at least as often as the most frequent one.
  return known.length === 0 ? null : Math.min(...known);
}

/** Adds the maximum data loss to the consequences that restore a backup after a node failure. */
export function withDataLoss(
  inventory: Inventory,
  facts: DoctorFacts,
  found: readonly Consequence[],
): readonly Consequence[] {
  return found.map((consequence) => {
    const guest = inventory.guests[consequence.container];
    const { from, backupAt = null } = consequence.action ?? {};
    if (consequence.event !== 'node-dies' || guest === undefined || from === undefined || backupAt === null)
      return consequence;
    const storages = survivingStorages(inventory, facts, guest, from);
    const { copy } = guest.backup;
    const isCopied = copy !== undefined && copy.keep > 0 && from.cluster === guest.cluster;
    const jobs = facts.clusters[from.cluster]?.jobs ?? [];
    const ofJobs = longestBackupInterval(jobs, from.vmid, isCopied ? [...storages, copy.from] : storages);
    const gap =
      isCopied && copy.nightly && (ofJobs ?? Infinity) > guest.backup.maxAgeMs
        ? Math.min(DAY_MS, ofJobs ?? Infinity)
        : ofJobs;
    if (gap === null) return consequence;
    const measuredGapMs = measureBackupGaps(facts, from, storages)?.gapsMs.at(-1);
    // If a job has failed or is late, the current gap may already be longer.
    const longestMs = Math.max(gap, measuredGapMs ?? 0);
    const acceptedMs = Math.min(longestMs + (guest.standby?.maxLagMs ?? 0), guest.backup.maxAgeMs);
    const worstLossMs = Math.max(longestMs, acceptedMs, facts.at - backupAt);
    return { ...consequence, worstLossMs, ...(measuredGapMs === undefined ? {} : { measuredGapMs }) };
  });
}
