/** Estimates the data loss when a node fails: everything written since the last scheduled backup. Pure. */
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import { guestForCluster } from '../../../../decide/copies/clusters-and-vmids.ts';
import type { Consequence } from './consequences.ts';
import type { DoctorFacts } from '../facts.ts';
import { longestScheduleGap } from '../backups/schedule.ts';

/**
 * The longest interval between backups to that storage, in milliseconds; null: no backup is scheduled, or the schedule
 * can't be parsed.
 */
export function longestBackupInterval(
  jobs: readonly BackupJob[],
  vmid: number,
  storage: string,
): number | null {
  const gaps = jobs
    .filter((job) => job.enabled && job.storage === storage && job.guests.includes(vmid))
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
    const { storage } = guestForCluster(guest, from.cluster).backup;
    const gap = longestBackupInterval(facts.clusters[from.cluster]?.jobs ?? [], from.vmid, storage);
    // If a job has failed or is late, the current gap may already be longer.
    return gap === null ? consequence : { ...consequence, worstLossMs: Math.max(gap, facts.at - backupAt) };
  });
}
