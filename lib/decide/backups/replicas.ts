/** Compares replicas with backups, and finds the replication jobs that a failover has left behind. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Replica, ReplicationJob } from '../../model/cluster/replication.ts';
import type { Copy } from '../../model/decision.ts';
import type { State } from '../../model/state/state.ts';
import { chained, onNode, shellStep } from '../../model/steps/steps.ts';
import { advice, textOf, type Advice } from '../../util/advice.ts';
import { shellWord } from '../../util/text.ts';
import { formatSpan } from '../../util/units.ts';
import { mayHaveVmid } from '../copies/clusters-and-vmids.ts';
import type { GuestWithCopy } from './job-coverage.ts';

/** The replicas that the copy's node reported last. Later runs of their jobs are not known. */
export function rememberedReplicas(
  { replicas }: Pick<State, 'replicas'>,
  { cluster, node }: Pick<Copy, 'cluster' | 'node'>,
): readonly Replica[] {
  return replicas?.[nodeKey({ cluster, node })]?.found ?? [];
}

/** Describes the copy's newest replica if it is newer than the backup; otherwise null. */
export function newerReplicaText(
  replicas: readonly Replica[],
  copy: Pick<Copy, 'vmid' | 'type'>,
  backupAt: number,
): string | null {
  const [newest] = replicas
    .filter(({ vmid }) => vmid === copy.vmid)
    .toSorted((a, b) => b.syncedAt - a.syncedAt);
  if (newest === undefined || newest.syncedAt <= backupAt) return null;
  return `the replica of ${guestLabel(copy)} on ${newest.target} (job ${newest.job}) is at least ${formatSpan(newest.syncedAt - backupAt)} newer than the backup, but ProxWarden does not use or change replicas`;
}

/**
 * Reports a current copy without a replication job, if an earlier copy has one: a job follows only its vmid. `isOnZfs`:
 * the copy's disks can be replicated.
 */
export function missingReplication(
  { guest, copy }: GuestWithCopy,
  cluster: string,
  jobs: readonly ReplicationJob[],
  isOnZfs: boolean,
): Advice | null {
  if (jobs.some(({ vmid }) => vmid === copy.vmid)) return null;
  const old = jobs.find(
    ({ vmid, enabled, isBeingRemoved }) => enabled && !isBeingRemoved && mayHaveVmid(guest, cluster, vmid),
  );
  const target = old?.target === copy.node ? old.source : old?.target;
  if (old === undefined || target == null) return null;
  const schedule = old.schedule === null ? '' : ` --schedule ${shellWord(old.schedule)}`;
  const first = isOnZfs ? '' : 'move its disks to a ZFS storage, then ';
  return advice`${guestLabel(copy)}, the current copy of ${guest.name}, is not replicated because job ${old.id} belongs to ${guestLabel({ ...copy, vmid: old.vmid })}; ${first}run ${onNode(copy.node, shellStep(`pvesr create-local-job ${copy.vmid}-0 ${target}${schedule}`, 'none'))}`;
}

/**
 * The jobs for which Proxmox VE refuses to delete a guest, or null. Deleting it with `purge` would leave the replica
 * behind, and take its vmid out of backup jobs.
 */
export function replicationObstacle(jobs: readonly ReplicationJob[], vmid: number): string | null {
  const own = jobs.filter((job) => job.vmid === vmid);
  const remaining = own.filter(({ isBeingRemoved }) => !isBeingRemoved);
  if (own.length === 0) return null;
  if (remaining.length === 0)
    return `Proxmox VE is still removing its replication job ${own.map(({ id }) => id).join(', ')}; ${textOf(shellStep('pvesr status', 'none'))} on its node shows the progress`;
  const command = chained(remaining.map(({ id }) => shellStep(`pvesr delete ${id}`, 'lose-data')));
  return `it has a replication job; run ${textOf(command)} to remove the job and its replica on ${remaining.map(({ target }) => target).join(', ')}`;
}
