/** How much space a copy's disks are known to need. A disk's nominal size counts only where a storage reserves it. Pure. */
import { volumeBytes, type ArchivedConfig, type Mount } from '../../model/guest-config.ts';
import type { Container } from '../../model/inventory.ts';
import type { BackupView, StorageView } from '../../model/storage.ts';
import { isSnapshot } from '../../model/volid.ts';
import { storageFor } from './mounts.ts';

const GIB = 1024 ** 3;

/** What is known about the data that will be restored. */
export interface Content {
  /** Bytes in use on a container's root disk when it last ran; null: unknown. Proxmox VE reports no other disk's use. */
  readonly rootUsed: number | null;
  /** Null: the backup is yet to be created. */
  readonly backup: Pick<BackupView, 'volid' | 'size'> | null;
}

/** The free space that must remain after a restore, for file system overhead and for the storage's other guests. */
export function reserveOf({ type, total }: Pick<StorageView, 'type' | 'total'>): number {
  // Plain LVM shares nothing, so a full volume group harms no guest.
  return type === 'lvm' ? 0 : Math.min(3 * GIB, (total ?? 0) / 10);
}

/** A running restore is stopped below this much free space. Its page cache is still written afterwards. */
export function stopLevelOf(storage: Pick<StorageView, 'type' | 'total'>): number {
  return (reserveOf(storage) * 2) / 3;
}

/** The least that the copy's disks take on one storage, in bytes. */
export function diskNeed(
  storage: StorageView,
  failover: Pick<Container['failover'], 'restoreStorage' | 'mountStorage'>,
  config: ArchivedConfig | null,
  content: Content,
): number {
  const volumes = (config?.mounts ?? []).filter(({ kind }) => kind === 'volume');
  const isHere = ({ key }: Mount): boolean => storageFor(failover, key) === storage.storage;
  const isVm = config?.vm !== undefined;
  const saved = volumes.filter(({ backup }) => backup);
  if (storage.type === 'lvm' || (isVm && storage.reservesVmDisks === true))
    return volumeBytes({ mounts: (isVm ? saved : volumes).filter(isHere) }) ?? 0;
  if (!saved.some(isHere)) return 0;
  const root = saved.find(({ key }) => key === 'rootfs');
  // A plain directory without a size reports the use of the node's whole file system.
  const used =
    root === undefined || !isHere(root) || root.source.endsWith('.subvol') ? null : content.rootUsed;
  const { backup } = content;
  if (backup === null || !saved.every(isHere)) return used ?? 0;
  if (!isSnapshot(backup.volid)) return Math.max(backup.size, used ?? 0);
  // A backup server lists a VM's nominal size, and a container's uncompressed data, including the holes of sparse files.
  if (isVm) return 0;
  const isMeasured = used !== null && saved.length === 1 && !saved.some(isOnZfs);
  const mayShrink = COMPRESSING.has(storage.type ?? '') || backup.size > limitOf(saved);
  return isMeasured || mayShrink ? Math.min(used ?? 0, backup.size) : backup.size;
}

const COMPRESSING: ReadonlySet<string> = new Set(['zfspool', 'btrfs']);

/** Whether the volume is a ZFS dataset, whose use is reported after compression. */
function isOnZfs({ source }: Mount): boolean {
  return source.includes(':subvol-');
}

/** The most that the volumes can contain, unless they are compressed or have no size. */
function limitOf(volumes: readonly Mount[]): number {
  return volumes.reduce((sum, one) => sum + (isOnZfs(one) || !one.bytes ? Infinity : one.bytes), 0);
}
