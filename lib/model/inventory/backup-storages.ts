/**
 * The storages that contain a guest's backups. Clusters may have different IDs for one storage, which is then
 * recognized by its position in the list. The inventory's validation ensures that an ID has only one position. Pure.
 */

import { archiveOf, storageOf } from '../cluster/volid.ts';
import type { ProtectedGuest } from './inventory.ts';

type Owner = Pick<ProtectedGuest, 'backup' | 'elsewhere'>;

/** The IDs of the guest's backup storages in a cluster, in order of preference. */
export function backupStoragesIn({ backup, elsewhere }: Owner, cluster: string): readonly string[] {
  const remote = elsewhere[cluster];
  return remote === undefined
    ? (backup.storages ?? [backup.storage])
    : (remote.backupStorages ?? [remote.backupStorage]);
}

export function hasSeveralStorages({ backup }: Pick<Owner, 'backup'>): boolean {
  return backup.storages !== undefined;
}

/** The guest's storages for messages: `nas`, or `pbs1 or pbs2`. */
export function backupStoragesText(guest: Owner, cluster: string): string {
  return backupStoragesIn(guest, cluster).join(' or ');
}

/** The position of a storage in the guest's list, by its ID in any cluster; null: it is not in the list. */
export function storagePosition({ backup, elsewhere }: Owner, storage: string): number | null {
  const lists = [
    backup.storages ?? [backup.storage],
    ...Object.values(elsewhere).map((remote) => remote.backupStorages ?? [remote.backupStorage]),
  ];
  return lists.find((list) => list.includes(storage))?.indexOf(storage) ?? null;
}

/** The ID that one of the guest's backup storages has in a cluster. */
export function storageInCluster(guest: Owner, cluster: string, storage: string): string {
  const remoteStorages = backupStoragesIn(guest, cluster);
  const position = remoteStorages.length === 1 ? 0 : storagePosition(guest, storage);
  return position === null ? storage : (remoteStorages[position] ?? storage);
}

/**
 * Whether two volids name the same backup. A backup server that is synchronized with another has archives of the same
 * name, but those are separate backups: one may be damaged or protected, and the other not.
 */
export function isSameBackup(guest: Owner, volid: string, other: string): boolean {
  if (archiveOf(volid) !== archiveOf(other)) return false;
  const [a, b] = [volid, other].map((each) => storagePosition(guest, storageOf(each)));
  return a === b || a === null || b === null;
}
