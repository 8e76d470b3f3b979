/** Finds copies that a backup job over all guests backs up needlessly: waiting standbys, and copies that tests make. Pure. */
import { drillVmid } from '../../../model/copies/drill.ts';
import { preferredStandbyVmids, standbyVmids } from '../../../model/copies/standby.ts';
import type { BackupJob } from '../../../model/cluster/storage.ts';
import type { ClusterContext } from './context.ts';

export interface JobExclusions {
  /** All guests that the job should leave out, including those that it already leaves out. */
  readonly all: readonly number[];
  /** The standbys that the job backs up now. */
  readonly standbys: readonly number[];
}

/**
 * Null for a job that names its guests or their pool. A standby that has taken over keeps its vmid and is the container now. So
 * it has to be in the job, even if the job left it out while it waited.
 */
export function exclusionsForJob(
  { containers }: ClusterContext,
  { byVmid, pool, excluded = [] }: Pick<BackupJob, 'byVmid' | 'pool' | 'excluded'>,
): JobExclusions | null {
  if (byVmid || pool !== null) return null;
  const inService = containers.flatMap(({ guest, at }) =>
    at !== null && standbyVmids(guest.vmid).includes(at.vmid) ? [at.vmid] : [],
  );
  const standbys = containers
    // Where nobody knows which copy is the current one, it may be any of them.
    .filter(({ guest, at }) => guest.standby !== undefined && at !== null)
    .flatMap(({ guest }) => preferredStandbyVmids(guest).slice(0, 2))
    .filter((vmid) => !inService.includes(vmid));
  const tests = containers.flatMap(({ guest, isProtected }) =>
    isProtected ? (drillVmid(guest.vmid, []) ?? []) : [],
  );
  return {
    all: [...new Set([...excluded.filter((vmid) => !inService.includes(vmid)), ...standbys, ...tests])],
    standbys: standbys.filter((vmid) => !excluded.includes(vmid)),
  };
}
