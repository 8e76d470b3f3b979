/** Finds copies that a job over all guests backs up needlessly: idle standbys and test copies. Pure. */

import { allCopies } from '../../../../decide/copies/find-copies.ts';
import { sentinelsIn } from '../../../../model/cluster/sentinel.ts';
import type { BackupJob } from '../../../../model/cluster/storage.ts';
import { drillVmid } from '../../../../model/copies/drill.ts';
import { preferredStandbyVmids, standbyVmids } from '../../../../model/copies/standby.ts';
import type { ClusterContext } from '../context.ts';

export interface JobExclusions {
  /** All vmids that the job should exclude, including those that it already excludes. */
  readonly all: readonly number[];
  /** The standbys that the job backs up now. */
  readonly standbys: readonly number[];
}

/**
 * Returns null for a job that selects guests by vmid or pool. A standby that has taken over keeps its vmid and is now
 * the current copy, so the job must include it even if it was excluded while idle.
 */
export function exclusionsForJob(
  { containers, view }: ClusterContext,
  { byVmid, pool, excluded = [] }: Pick<BackupJob, 'byVmid' | 'pool' | 'excluded'>,
): JobExclusions | null {
  if (byVmid || pool !== null) return null;
  const inService = containers.flatMap(({ guest, at }) =>
    at !== null && standbyVmids(guest.vmid).includes(at.vmid) ? [at.vmid] : [],
  );
  // If the current copy is unknown, any of the standby vmids may be the current copy.
  const owners = containers.filter(({ guest, at }) => guest.standby !== undefined && at !== null);
  const standbys = owners.flatMap(({ guest, copies }) =>
    preferredStandbyVmids(guest)
      .filter((vmid) => allCopies(copies).every((copy) => copy.vmid !== vmid))
      .slice(0, 2),
  );
  // A standby that has taken over keeps its vmid until the cleanup, so a third one is used meanwhile.
  const foreseen = owners.flatMap(({ guest }) => preferredStandbyVmids(guest).slice(0, 3));
  const tests = containers.flatMap(({ guest, isProtected }) =>
    isProtected ? (drillVmid(guest.vmid, []) ?? []) : [],
  );
  const sentinels = sentinelsIn(view?.ha ?? []).map(({ vmid }) => vmid);
  return {
    all: [
      ...new Set([
        ...[...excluded, ...foreseen].filter((vmid) => !inService.includes(vmid)),
        ...standbys,
        ...tests,
        ...sentinels,
      ]),
    ],
    standbys: standbys.filter((vmid) => !excluded.includes(vmid)),
  };
}
