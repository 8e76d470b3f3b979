/** Finds the containers with FUSE that a backup would freeze. Both snapshot and suspend mode do that. Pure. */

import { isCreatedByInit, jobsCovering } from '../../../../decide/backups/job-coverage.ts';
import { finding, type DoctorContext, type GuestContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

function usesFuse({ detail }: GuestContext): boolean {
  return detail?.config.features.includes('fuse') === true;
}

export function mayHangWhenFrozen(each: GuestContext): boolean {
  return usesFuse(each) && each.guest.backup.mode !== 'stop';
}

export function checkFuse(context: DoctorContext, each: GuestContext): DoctorFinding[] {
  const { guest, at } = each;
  if (at === null || !usesFuse(each)) return [];
  const jobs = jobsCovering(at, context.facts.clusters[at.cluster]?.jobs ?? []);
  const fixes = [
    ...(mayHangWhenFrozen(each) ? ['set `backup.mode: stop` for it in the inventory'] : []),
    // A job does not read the inventory.
    ...jobs
      .filter((job) => isCreatedByInit(job) && job.mode !== 'stop')
      .map(({ id }) => `move it from the job ${id} to one in stop mode (Datacenter → Backup)`),
  ];
  if (fixes.length === 0) return [];
  return [
    finding(
      'backup-freezes-fuse',
      { cluster: guest.cluster, kind: 'container', name: guest.name },
      'a container with FUSE can hang when a backup freezes it',
      `${fixes.join(', and ')}; it is then down during each backup`,
    ),
  ];
}
