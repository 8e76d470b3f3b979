/** Lists the backups of all of a guest's copies on its backup storage, with their archived configs. Read-only. */
import { viewForBackups } from '../../observe/backup-view.ts';
import { lineagesAt } from '../../model/cluster/guest-lookup.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { Copy } from '../../model/decision.ts';
import type { Lineage } from '../../model/copies/lineage.ts';
import { guestForCluster } from '../../decide/copies/clusters-and-vmids.ts';
import { standbyVmids } from '../../model/copies/standby.ts';
import { poolSize, vmidOfEpoch } from '../../model/inventory/vmid-pool.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { FailedError } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { readBackupStorage } from '../../observe/backups.ts';
import type { ActContext } from '../operation/context.ts';
import { findCurrentCopy } from '../operation/current-copy.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';

export interface GuestBackups {
  readonly current: Copy;
  /** Why it is not certain which copy is the current one. */
  readonly problems: readonly string[];
  /** The MACs that identify the guest's backups; empty if unknown. */
  readonly macs: readonly string[];
  readonly backups: readonly BackupView[];
  /** The lineage line of the current copy; null: it has none. */
  readonly line: Lineage | null;
  /** The node through which they were listed. */
  readonly node: string;
}

/**
 * Throws InconclusiveError without a quorate view, and FailedError if the guest is not in the cluster or no responding
 * node can list its backup storage. `despiteOutage`: without a quorate view, any node that responds is asked for the
 * backups of the last known copy. Nothing may be changed on that basis.
 */
export async function listGuestBackups(
  context: ActContext,
  guest: ProtectedGuest,
  { despiteOutage = false } = {},
): Promise<GuestBackups> {
  const { name, vmid } = guest;
  const observation = await observeGuestFresh(context, guest, { backups: false });
  const record = context.state.read().containers[name];
  const known = record?.current ?? null;
  const isCutOff = despiteOutage && known !== null && observation.clusters[known.cluster]?.via == null;
  const detour = isCutOff ? await viewForBackups(context, observation, guest, known.cluster) : null;
  const { current, problems } =
    isCutOff && detour !== null
      ? { current: known, problems: [] }
      : findCurrentCopy(context, guest, observation);
  const { cluster } = detour ?? current;
  const view = detour ?? observation.clusters[cluster];
  const api = context.apis.get(cluster);
  if (view === undefined || api === undefined)
    throw new FailedError(`${name}: cluster ${cluster} is no longer in the inventory`);
  const macs = knownMacs(guest, current, observation, record);
  const remoteVmids = Object.values(guest.elsewhere).flatMap((there) => there.vmids);
  // The vmids that copies may have had. Earlier versions cycled through the first nine.
  const pool = Array.from({ length: Math.min(current.epoch, poolSize(guest)) }, (_, index) =>
    vmidOfEpoch(guest, index + 1),
  );
  const vmids = new Set([vmid, current.vmid, ...guest.failover.vmids, ...pool, ...remoteVmids]);
  const {
    backups: found,
    node,
    problem,
  } = await readBackupStorage({
    api,
    view,
    storage: guestForCluster(guest, cluster).backup.storage,
    wanted: new Map([...vmids, ...standbyVmids(vmid)].map((id) => [id, macs])),
    damaged: context.state.read().damagedBackups,
    all: true,
    signal: context.signal,
  });
  if (node === null) throw new FailedError(`${name}: ${problem ?? 'cannot list its backups'}`);
  // A backup job may also have backed up an idle standby, which is not a backup of the guest.
  const backups = found.filter(
    (listed) => vmids.has(listed.vmid) || listed.archived?.lineage?.container === name,
  );
  const line = lineagesAt(view, current.vmid).find((l) => l.node === current.node)?.line ?? null;
  return { current, problems, macs, line, backups: backups.toSorted((a, b) => b.at - a.at), node };
}
