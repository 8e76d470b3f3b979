/**
 * With `backup.copy`, each node has a storage that no other node has. A guest's keeper is the node that keeps copies of
 * its backups there. This decides which node that is, and how much space must stay free on it. Pure.
 */

import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { StorageView } from '../../model/cluster/storage.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { TransferProblem } from '../../model/state/copying.ts';
import type { State } from '../../model/state/state.ts';
import { getOwn } from '../../util/lists.ts';

/** A storage that only this node has. */
export interface NodeStorage {
  readonly node: string;
  readonly storage: string;
}

/** A full system disk makes writes to /etc/pve hang, even after space has been freed. */
const RESERVE = { share: 0.1, minBytes: 5 * 1024 ** 3 } as const;
/** A guest may grow by this factor between two backups. */
export const GROWTH_FACTOR = 1.2;
/** The storage types that can share their free space with a directory. */
const FILE_SYSTEMS = ['dir', 'btrfs', 'zfspool'];

/** The guest's storages that take part in the copying, in the inventory's order. Empty without `backup.copy`. */
export function nodeStoragesOf(
  guest: ProtectedGuest,
  view: Pick<ClusterView, 'cluster' | 'storages'> | undefined,
): NodeStorage[] {
  if (guest.backup.copy === undefined || view?.cluster !== guest.cluster) return [];
  return backupStoragesIn(guest, view.cluster).flatMap((storage) => {
    const [only, second] = view.storages.filter((each) => each.storage === storage);
    return only === undefined || only.shared || second !== undefined ? [] : [{ node: only.node, storage }];
  });
}

export function storageOfNode(
  guest: ProtectedGuest,
  view: Pick<ClusterView, 'cluster' | 'storages'> | undefined,
  node: string,
): string | undefined {
  return nodeStoragesOf(guest, view).find((each) => each.node === node)?.storage;
}

/** The keeper while the guest is on `node`: its first target with such a storage, preferably one that responds. Null also with `keep: 0`. */
export function keeperOf(
  guest: ProtectedGuest,
  view: ClusterView | undefined,
  node: string,
): NodeStorage | null {
  if (guest.backup.copy?.keep === 0) return null;
  const others = nodeStoragesOf(guest, view).filter((each) => each.node !== node);
  const targets = guest.nodes.flatMap((target) =>
    others.filter((each) => target.cluster === guest.cluster && each.node === target.node),
  );
  // The home node is a target even if `nodes` does not list it.
  const candidates = targets.length > 0 ? targets : others;
  return candidates.find((each) => apiResponds(view, each.node)) ?? candidates[0] ?? null;
}

/** The storage of `target` to which a new backup on `storage` is copied; undefined: none is, or none needs to be. */
export function transferDestination(
  guest: ProtectedGuest,
  view: ClusterView | undefined,
  storage: string,
  target: string,
): string | undefined {
  const isOfAnother = nodeStoragesOf(guest, view).some(
    (each) => each.storage === storage && each.node !== target,
  );
  return isOfAnother ? storageOfNode(guest, view, target) : undefined;
}

/** Why no new backup of the guest reaches its keeper; undefined: no attempt has failed. */
export function transferProblemOf(
  { keepers, containers }: Pick<State, 'keepers' | 'containers'>,
  guest: ProtectedGuest,
): TransferProblem | undefined {
  const { copy } = guest.backup;
  if (guest.mode !== 'protect' || copy === undefined || copy.keep === 0) return undefined;
  const { unsaved } = getOwn(containers, guest.name) ?? {};
  if (copy.nightly && unsaved !== undefined) return { ...unsaved, failures: 1, isAlerted: true };
  const records = backupStoragesIn(guest, guest.cluster).flatMap(
    (storage) => keepers?.[`${guest.cluster}/${storage}`] ?? [],
  );
  return [
    ...records.map(({ sharing }) => sharing),
    ...records.map(({ problems }) => getOwn(problems, guest.name)),
  ].find((problem) => problem !== undefined);
}

/** The bytes that always stay free on a file system of this size. */
export function reserveOf(total: number): number {
  return Math.ceil(Math.max(total * RESERVE.share, RESERVE.minBytes));
}

/** The free space that must remain on a storage of guests, for file system overhead and for their writes. */
export function freeSpaceReserve({ type, total }: Pick<StorageView, 'type' | 'total'>): number {
  // Plain LVM shares nothing, so a full volume group harms no guest.
  return type === 'lvm' ? 0 : Math.min(3 * 1024 ** 3, (total ?? 0) / 10);
}

/**
 * Whether two storages of a node take their space from the same disk. Proxmox VE does not report that. Directories on
 * one file system have the same size, and the datasets of a ZFS pool the same free space.
 */
export function sharesSpace(a: StorageView, b: StorageView | undefined): boolean {
  if (b === undefined || ![a, b].every(({ type, shared }) => !shared && FILE_SYSTEMS.includes(type ?? 'dir')))
    return false;
  return a.total === b.total || Math.abs(freeBytes(a) - freeBytes(b)) <= freeBytes(a) / 100;
}

export function freeBytes({ total, used }: StorageView): number {
  return (total ?? 0) - (used ?? 0);
}
