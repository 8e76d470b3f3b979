/** Properties of storage types. */

import type { StorageSpec } from '../spec.ts';

export function isDirectory(storage: StorageSpec): boolean {
  return ['dir', 'nfs', 'cifs', 'btrfs'].includes(storage.type ?? 'dir');
}

/** Whether a volume reserves its full size when it is created. On ZFS, only VM volumes (zvols) can. */
export function isThick({ type, sparse }: StorageSpec, volid: string): boolean {
  return type === 'lvm' || (type === 'zfspool' && sparse !== true && !isSubvolume(volid));
}

/** The share of its size that the ext4 of a container's volume takes of a thin pool, without any files. */
export const EXT4_SHARE = 0.025;

export function overheadOf({ type }: StorageSpec, sizeMiB: number): { readonly overheadMiB?: number } {
  return type === 'lvmthin' ? { overheadMiB: sizeMiB * EXT4_SHARE } : {};
}

/** Whether a container's volume is a dataset or directory, and not an image with its own file system. */
export function isSubvolume(volid: string): boolean {
  return /[:/]subvol-/.test(volid);
}

/** Whether the storage is a Proxmox Backup Server. */
export function isPbs(storage: StorageSpec): boolean {
  return storage.type === 'pbs';
}

/** Whether the storage is shared. Some types always are, regardless of storage.cfg. */
export function isShared(storage: StorageSpec): boolean {
  return storage.shared === true || ['nfs', 'cifs', 'cephfs', 'rbd', 'pbs'].includes(storage.type ?? 'dir');
}

/** Whether the storage supports snapshots of container volumes. */
export function hasSnapshots(storage: StorageSpec): boolean {
  return ['lvmthin', 'zfspool', 'rbd', 'btrfs'].includes(storage.type ?? 'dir');
}

/** The volume types that 9.3 also accepts as a storage's content (Proxmox's source; unmeasured). */
export const VOLUME_TYPES: Readonly<Record<string, string>> = { images: 'vm-vol', rootdir: 'ct-vol' };

export function allowsContent({ content }: { readonly content: readonly string[] }, type: string): boolean {
  return content.includes(type) || content.includes(VOLUME_TYPES[type] ?? type);
}
