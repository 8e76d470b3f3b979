/** The clusters that can host a guest's copies, and the vmids that the copies may have there. Pure. */

import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { storageOf, volidOnStorage } from '../../model/cluster/volid.ts';
import { standbyVmids } from '../../model/copies/standby.ts';
import type { Copy } from '../../model/decision.ts';
import { storageInCluster } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { usesDerivedVmids, poolIndex } from '../../model/inventory/vmid-pool.ts';
import type { GuestState } from '../../model/state/state.ts';

/** The guest's home cluster, its target clusters, and its last known cluster. Without duplicates, home first. */
export function clustersOf(
  guest: Pick<ProtectedGuest, 'cluster' | 'nodes'>,
  cached: Pick<GuestState, 'current' | 'attempts'> | undefined,
): string[] {
  const targets = guest.nodes.map((target) => target.cluster);
  const known = [cached?.current, cached?.attempts.at(-1)].flatMap((i) => (i == null ? [] : [i.cluster]));
  return [...new Set([guest.cluster, ...targets, ...known])];
}

/** Whether a cluster is the guest's home, or has one of its targets. */
export function isClusterOf(guest: Pick<ProtectedGuest, 'cluster' | 'nodes'>, cluster: string): boolean {
  return guest.cluster === cluster || guest.nodes.some((target) => target.cluster === cluster);
}

/** The views of those clusters that have been observed. */
export function viewsOf(
  guest: Pick<ProtectedGuest, 'cluster' | 'nodes'>,
  observation: Observation,
  cached: Pick<GuestState, 'current' | 'attempts'> | undefined,
): ClusterView[] {
  return clustersOf(guest, cached).flatMap((name) => {
    const view = observation.clusters[name];
    return view === undefined ? [] : [view];
  });
}

/**
 * The vmids that the guest's copies may take in another cluster. For the home cluster use `isCopyVmid`: there are too
 * many to list.
 */
export function copyVmids(
  { elsewhere }: Pick<ProtectedGuest, 'elsewhere'>,
  cluster: string,
): readonly number[] {
  return elsewhere[cluster]?.vmids ?? [];
}

/** Whether the guest's copies may take a vmid in a cluster. In the home cluster, the original's vmid is excluded. */
export function isCopyVmid(guest: ProtectedGuest, cluster: string, vmid: number): boolean {
  return cluster === guest.cluster
    ? poolIndex(guest, vmid) !== null
    : copyVmids(guest, cluster).includes(vmid);
}

/**
 * Collects a view's entries for the vmids of the guest's copies. `at` returns the entries of one vmid; `like` returns
 * those of all vmids that derive from the same one.
 */
export function entriesOnCopyVmids<T extends { readonly vmid: number }>(
  guest: ProtectedGuest,
  cluster: string,
  view: ClusterView,
  { at, like }: Record<'at' | 'like', (view: ClusterView, vmid: number) => readonly T[]>,
): readonly T[] {
  if (cluster !== guest.cluster) return copyVmids(guest, cluster).flatMap((vmid) => at(view, vmid));
  const listed = usesDerivedVmids(guest) ? [] : guest.failover.vmids;
  const derived = like(view, guest.vmid).filter(({ vmid }) => !listed.includes(vmid));
  return [
    ...listed.flatMap((vmid) => at(view, vmid)),
    ...derived.filter(({ vmid }) => isCopyVmid(guest, cluster, vmid)),
  ];
}

/**
 * The guest's entry for another cluster, where the backup storage may have another name. For the storages of a copy's
 * disks, use `guestForTarget`.
 */
export function guestForCluster(guest: ProtectedGuest, cluster: string): ProtectedGuest {
  const remote = cluster === guest.cluster ? undefined : guest.elsewhere[cluster];
  if (remote === undefined) return guest;
  const { backupStorage, backupStorages, restoreStorage, mountStorage } = remote;
  return {
    ...guest,
    backup: { ...guest.backup, storage: backupStorage, storages: backupStorages },
    failover: { ...guest.failover, restoreStorage, mountStorage },
  };
}

/** The guest's entry for a copy on one node: `failover.restoreStorage` and `mountStorage` name that node's storages. */
export function guestForTarget(guest: ProtectedGuest, { cluster, node }: Target): ProtectedGuest {
  const inCluster = guestForCluster(guest, cluster);
  const onNode = guest.failover.nodeStorages?.[nodeKey({ cluster, node })];
  return onNode === undefined ? inCluster : { ...inCluster, failover: { ...inCluster.failover, ...onNode } };
}

/** All storages of a cluster to which the disks of the guest's copies may go. */
export function restoreStoragesIn(guest: ProtectedGuest, cluster: string): string[] {
  const onNodes = Object.entries(guest.failover.nodeStorages ?? {}).flatMap(([key, storages]) =>
    parseNodeKey(key).cluster === cluster ? [storages] : [],
  );
  const all = [guestForCluster(guest, cluster).failover, ...onNodes];
  return [...new Set(all.flatMap((each) => [each.restoreStorage, ...Object.values(each.mountStorage)]))];
}

/** Whether a vmid belongs to the guest in a cluster, including the original's. False where no copy may be. */
export function isVmidOfGuest(guest: ProtectedGuest, cluster: string, vmid: number): boolean {
  if (cluster === guest.cluster && vmid === guest.vmid) return true;
  return isCopyVmid(guest, cluster, vmid) && isClusterOf(guest, cluster);
}

/**
 * Like `isVmidOfGuest`, but also true for standby vmids, which standbys keep when they take over. Several guests may
 * share such a vmid, so it proves ownership only together with other evidence.
 */
export function mayHaveVmid(guest: ProtectedGuest, cluster: string, vmid: number): boolean {
  return isVmidOfGuest(guest, cluster, vmid) || standbyVmids(guest.vmid).includes(vmid);
}

/** Whether both are at the same place. Nodes of different clusters may have the same name. */
export function isSameLocation(
  a: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
  b: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>,
): boolean {
  return a.cluster === b.cluster && a.node === b.node && a.vmid === b.vmid;
}

/** Whether both have the same vmid in the same cluster, on whichever node. */
export function isSameVmid(a: Pick<Copy, 'cluster' | 'vmid'>, b: Pick<Copy, 'cluster' | 'vmid'>): boolean {
  return a.cluster === b.cluster && a.vmid === b.vmid;
}

/** The target's name: `pve2`, or `attic/pve2` in another cluster than `home`. */
export function targetLabel({ cluster, node }: Target, home: string): string {
  return cluster === home ? node : nodeKey({ cluster, node });
}

/** The volid that the same archive has in a cluster. */
export function volidInCluster(guest: ProtectedGuest, cluster: string, volid: string): string {
  return volidOnStorage(storageInCluster(guest, cluster, storageOf(volid)), volid);
}

/**
 * Parses a target that an operator entered: `CLUSTER/NODE`, or a bare node name, which means that node in the guest's
 * list, or else in the home cluster.
 */
export function parseTarget(
  { cluster, nodes }: Pick<ProtectedGuest, 'cluster' | 'nodes'>,
  text: string,
): Target {
  if (text.includes('/')) return parseNodeKey(text);
  const listed = nodes.filter((target) => target.node === text);
  const [only] = listed;
  return only !== undefined && listed.length === 1 ? only : { cluster, node: text };
}
