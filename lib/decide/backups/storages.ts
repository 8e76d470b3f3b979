/** Decides which of a guest's backup storages receives a new backup, and which can serve a failover. Pure. */

import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { BackupView, StorageView } from '../../model/cluster/storage.ts';
import type { Copy } from '../../model/decision.ts';
import {
  backupStoragesIn,
  hasSeveralStorages,
  storageInCluster,
} from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { listed } from '../../util/text.ts';
import { clustersOf } from '../copies/clusters-and-vmids.ts';
import { macMismatch } from './identity.ts';
import { transferDestination, storageOfNode, keeperOf, type NodeStorage } from './keepers.ts';
import { unreadBackupText, unreadNewestBackup } from './unread.ts';

type Seen = Pick<Observation, 'clusters' | 'backups' | 'unlisted'>;
type Location = Pick<Copy, 'cluster' | 'node' | 'vmid'>;

export interface BackupDestination {
  readonly storage: string;
  /** The storage fails together with the guest's node. */
  readonly isLocal: boolean;
  /** With `backup.copy`, for the node's own storage: where the backup is copied to, and whether that node responds. */
  readonly keeper?: NodeStorage & { readonly responds: boolean };
}

/**
 * The storages that can take a backup of the copy now: first those that would survive the failure of its node, each in
 * the inventory's order. `macs`: the guest's MAC addresses.
 */
export function backupDestinations(
  guest: ProtectedGuest,
  copy: Location,
  seen: Seen,
  macs: readonly string[],
): BackupDestination[] {
  const view = seen.clusters[copy.cluster];
  const keeper = keeperOf(guest, view, copy.node);
  const copying = (storage: string): Pick<BackupDestination, 'keeper'> =>
    keeper !== null && storage === storageOfNode(guest, view, copy.node)
      ? { keeper: { ...keeper, responds: apiResponds(view, keeper.node) } }
      : {};
  return backupStoragesIn(guest, copy.cluster)
    .flatMap((storage) => {
      const here = activeStorage(seen, copy, storage);
      return here?.content.includes('backup') !== true || isGroupOfAnother(guest, copy, storage, seen, macs)
        ? []
        : [{ storage, isLocal: !here.shared || here.host === nodeKey(copy), ...copying(storage) }];
    })
    .toSorted(
      (a, b) => Number(a.isLocal) - Number(b.isLocal) || Number('keeper' in b) - Number('keeper' in a),
    );
}

/** Whether a guest with the same vmid in another cluster is backed up there. Proxmox VE would prune them as one. */
function isGroupOfAnother(
  { vmidShare }: ProtectedGuest,
  { cluster, vmid }: Location,
  storage: string,
  { backups }: Seen,
  macs: readonly string[],
): boolean {
  if (vmidShare === undefined || macs.length === 0) return false;
  const [newest] = backups
    .filter((b) => b.cluster === cluster && b.storage === storage && b.vmid === vmid && b.archived !== null)
    .toSorted((a, b) => b.at - a.at);
  return newest?.archived != null && macMismatch(newest.archived.macs, macs) !== null;
}

/** Whether the storage is served by a node that is known not to respond. */
export function isHostDown({ host }: Pick<StorageView, 'host'>, clusters: Seen['clusters']): boolean {
  if (host === undefined) return false;
  const { cluster, node } = parseNodeKey(host);
  const view = clusters[cluster];
  const { online, apiAnswers } = view?.nodes.find(({ name }) => name === node) ?? {};
  return view?.via === null || online === false || apiAnswers === false;
}

/** The storage as a node sees it; undefined: the node can't use it now. */
function activeStorage(seen: Seen, { cluster, node }: Target, storage: string): StorageView | undefined {
  const view = seen.clusters[cluster];
  const here = view?.storages.find((s) => s.node === node && s.storage === storage && s.active);
  // A storage stays active in the cluster's list for minutes after it has failed.
  return here?.shared === true && isUnlisted(seen, cluster, storage) ? undefined : here;
}

export function isUnlisted({ unlisted = [] }: Seen, cluster: string, storage: string): boolean {
  return unlisted.some((entry) => entry.cluster === cluster && entry.storage === storage);
}

/** The storages for the backup that moves a running copy, best first. One of `targets` must be able to read it, or to copy it. */
export function storagesForMove(
  guest: ProtectedGuest,
  copy: Location,
  targets: readonly Target[],
  seen: Seen,
  macs: readonly string[],
): string[] {
  const all = backupDestinations(guest, copy, seen, macs).map(({ storage }) => storage);
  if (staysOnNode(copy, targets)) return all;
  const readable = all.filter((storage) =>
    targets.some((target) => {
      const onTarget = storageOnTarget(guest, copy, target, seen, storage);
      // Two local storages are different ones, even with the same ID.
      return (
        onTarget !== undefined && (onTarget.shared || activeStorage(seen, copy, storage)?.shared === true)
      );
    }),
  );
  const view = seen.clusters[copy.cluster];
  const copied = all.filter((storage) =>
    targets.some(
      ({ cluster, node }) =>
        cluster === copy.cluster && transferDestination(guest, view, storage, node) !== undefined,
    ),
  );
  const usable = [...readable, ...copied];
  // Without a usable target, the placement reports what each one lacks.
  return usable.length > 0 ? usable : all.filter((id) => activeStorage(seen, copy, id)?.shared === true);
}

/** Whether a move only changes the guest's vmid, so that no other node has to read its backup. */
export function staysOnNode(copy: Target, targets: readonly Target[]): boolean {
  return targets.length > 0 && targets.every((target) => nodeKey(target) === nodeKey(copy));
}

function storageOnTarget(
  guest: ProtectedGuest,
  copy: Location,
  target: Target,
  seen: Seen,
  storage: string,
): StorageView | undefined {
  const isOther = target.cluster !== copy.cluster || target.node !== copy.node;
  return isOther && apiResponds(seen.clusters[target.cluster], target.node)
    ? activeStorage(seen, target, storageInCluster(guest, target.cluster, storage))
    : undefined;
}

/** The backups, with those rejected that none of `targets` can read, so that another storage gets its turn. */
export function backupsForTargets(
  guest: ProtectedGuest,
  copy: Location,
  targets: readonly Target[],
  seen: Seen,
): readonly BackupView[] {
  if (!hasSeveralStorages(guest)) return seen.backups;
  const readable = backupStoragesIn(guest, copy.cluster).filter((storage) =>
    targets.some((target) => storageOnTarget(guest, copy, target, seen, storage) !== undefined),
  );
  return seen.backups.map((backup) =>
    readable.length === 0 || readable.includes(storageInCluster(guest, copy.cluster, backup.storage))
      ? backup
      : { ...backup, archived: null, problem: `no target node can access ${backup.storage}` },
  );
}

/** The guest's storages that no cluster could list, by their IDs in the copy's cluster. */
export function unreachableStorages(guest: ProtectedGuest, copy: Location, seen: Seen): string[] {
  const isListedIn = (cluster: string, storage: string): boolean => {
    const view = seen.clusters[cluster];
    if (view?.via == null || isUnlisted(seen, cluster, storage)) return false;
    // Another cluster's local storage may be the same one, exported. It is if it contains backups of the copy.
    return (
      cluster === copy.cluster ||
      view.storages.some((s) => s.storage === storage && s.shared) ||
      seen.backups.some((b) => b.cluster === cluster && b.storage === storage && b.vmid === copy.vmid)
    );
  };
  // With `backup.copy`, the storage on the copy's node is expected to fail with it. Only what was copied counts.
  const own = storageOfNode(guest, seen.clusters[copy.cluster], copy.node);
  return backupStoragesIn(guest, copy.cluster).filter(
    (storage) =>
      storage !== own &&
      !clustersOf(guest, undefined).some((name) => isListedIn(name, storageInCluster(guest, name, storage))),
  );
}

/** States that a newer backup than the chosen one may exist; null: all storages were read, or there is only one. */
export function newerBackupDoubt(guest: ProtectedGuest, copy: Location, seen: Seen): string | null {
  const newest = unreadNewestBackup(seen.backups, copy);
  if (newest !== undefined) return unreadBackupText(newest);
  const unread = hasSeveralStorages(guest) ? unreachableStorages(guest, copy, seen) : [];
  return unread.length === 0
    ? null
    : `${listed(unread)} ${unread.length === 1 ? 'is' : 'are'} unreachable and may contain a newer backup`;
}

/** Names a backup that is newer than `volid`, and lacks only its MAC address. No poll may have seen that change yet. */
export function newerBackupWithOtherMac(
  backups: readonly BackupView[],
  volid: string,
  macs: readonly string[],
): string | null {
  const chosen = backups.find((backup) => backup.volid === volid);
  if (chosen?.archived == null || macs.length === 0) return null;
  const { hostname, ips } = chosen.archived;
  const newer = backups
    .toSorted((a, b) => b.at - a.at)
    .find(
      ({ at, vmid, archived }) =>
        at > chosen.at &&
        vmid === chosen.vmid &&
        archived?.hostname === hostname &&
        archived.ips.some((ip) => ips.includes(ip)) &&
        macMismatch(archived.macs, macs) !== null,
    );
  return newer === undefined
    ? null
    : `the newer ${newer.volid} has the guest's name and address, but is not used because its MAC address differs`;
}
