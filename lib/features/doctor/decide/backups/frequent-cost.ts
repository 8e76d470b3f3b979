/** Decides whether a guest can be backed up every five minutes at little cost. Pure. */

import { jobsCovering } from '../../../../decide/backups/job-coverage.ts';
import { isFrequentJob, jobIntervalMs } from '../../../../decide/backups/job-interval.ts';
import { restoreStoragesIn } from '../../../../decide/copies/clusters-and-vmids.ts';
import { isFrequentStorage } from '../../../../model/cluster/frequent-storage.ts';
import { storageOf } from '../../../../model/cluster/volid.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import { formatDuration, HOUR_MS } from '../../../../util/units.ts';
import type { ClusterContext, GuestContext } from '../context.ts';

/** Elsewhere vzdump copies the whole container in every run, and suspends it. */
const SNAPSHOT_STORAGES = ['lvmthin', 'zfspool', 'rbd', 'btrfs'];
/** A job that runs more often than this would discard a VM's dirty bitmap too often. */
const MIN_OTHER_INTERVAL_MS = 12 * HOUR_MS;

/** A node on which the job can run. */
export interface JobSite {
  readonly cluster: ClusterContext;
  readonly node: string;
  /** The Proxmox Backup Server storage below which the job gets its namespace. */
  readonly base: string;
  /** The storage for fleecing images; null: the node has none that is thin. */
  readonly fleecing: string | null;
}

/** Why the job should not back up the guest, or its copy, on that node; null: it should. */
export function costOnSite(
  { guest, at }: GuestContext,
  { cluster, node, base, fleecing }: JobSite,
): string | null {
  if (!backupStoragesIn(guest, cluster.name).includes(base)) return `${base} is not in its backup.storage`;
  if (at?.type === 'qemu')
    return fleecing === null ? `${node} has no thin-provisioned storage for fleecing` : null;
  const plain = restoreStoragesIn(guest, cluster.name).find((id) => !hasSnapshots(cluster, id));
  return plain === undefined ? null : `its copy would be on ${plain}, which has no snapshots`;
}

/** Why frequent backups of the guest would be costly as it is now; null: they would not. `cluster`: where it runs. */
export function costOfGuest({ guest, at, detail }: GuestContext, cluster: ClusterContext): string | null {
  if (at === null || detail === null) return 'its config could not be read';
  const { mounts, features } = detail.config;
  if (guest.backup.mode === 'stop' || guest.backup.mode === 'suspend')
    return `its backup.mode is ${guest.backup.mode}`;
  const others = jobsCovering(at, cluster.facts.jobs ?? []).filter((job) => !isFrequentStorage(job.storage));
  const rival = others.find(isFrequentJob);
  if (rival !== undefined) return `job ${rival.id} already backs it up frequently`;
  if (at.type !== 'qemu') {
    const plain = mounts
      .flatMap(({ kind, backup, source }) => (kind === 'volume' && backup ? [storageOf(source)] : []))
      .find((id) => !hasSnapshots(cluster, id));
    if (plain !== undefined) return `${plain} is not known to have snapshots, so each backup may suspend it`;
    return features.includes('fuse')
      ? 'a container with FUSE mounts can hang when a backup freezes it'
      : null;
  }
  if (detail.status !== 'running') return 'it is not running, so each backup would read its whole disk';
  if (mounts.some(({ dumped }) => dumped)) return 'its backups include a passed-through disk';
  for (const job of others) {
    const everyMs = jobIntervalMs(job);
    if (everyMs < MIN_OTHER_INTERVAL_MS && typeOf(cluster, job.storage) === 'pbs')
      return `job ${job.id} backs it up every ${formatDuration(everyMs)}, and its whole disk would be read twice each time; run that job daily`;
  }
  return null;
}

/** The node's best storage for fleecing images. On a thick one, each backup would reserve the size of the disks. */
export function fleecingStorage({ view, facts }: ClusterContext, node: string): string | null {
  const rank = (id: string): number => {
    const { type = '', sparse = false } = facts.storages?.find(({ storage }) => storage === id) ?? {};
    // A directory is usually on the system disk.
    return ['lvmthin', 'zfspool', 'btrfs', 'rbd', 'dir'].indexOf(type === 'zfspool' && !sparse ? '' : type);
  };
  const usable = (view?.storages ?? []).flatMap(({ storage, content, active, ...at }) =>
    at.node === node && active && content.includes('images') && rank(storage) >= 0 ? [storage] : [],
  );
  return usable.toSorted().toSorted((a, b) => rank(a) - rank(b))[0] ?? null;
}

export function typeOf({ facts }: ClusterContext, id: string | null): string | undefined {
  return facts.storages?.find(({ storage }) => storage === id)?.type;
}

function hasSnapshots(cluster: ClusterContext, id: string): boolean {
  return SNAPSHOT_STORAGES.includes(typeOf(cluster, id) ?? '');
}
