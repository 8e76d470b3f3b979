/** Finds copies that a job over all guests backs up needlessly: idle standbys and test copies. Pure. */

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
  const standbys = containers
    // If the current copy is unknown, any of the standby vmids may be the current copy.
    .filter(({ guest, at }) => guest.standby !== undefined && at !== null)
    .flatMap(({ guest }) => preferredStandbyVmids(guest).slice(0, 2))
    .filter((vmid) => !inService.includes(vmid));
  const tests = containers.flatMap(({ guest, isProtected }) =>
    isProtected ? (drillVmid(guest.vmid, []) ?? []) : [],
  );
  const sentinels = sentinelsIn(view?.ha ?? []).map(({ vmid }) => vmid);
  return {
    all: [
      ...new Set([
        ...excluded.filter((vmid) => !inService.includes(vmid)),
        ...standbys,
        ...tests,
        ...sentinels,
      ]),
    ],
    standbys: standbys.filter((vmid) => !excluded.includes(vmid)),
  };
}
