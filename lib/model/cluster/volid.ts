/** Parses volids. Pure. */

import { hasUnprintable } from '../../util/text.ts';
import type { GuestKind } from './guest-kind.ts';

/** Whether this is a valid name for a volume or an archive, without path traversal. */
export function isVolid(text: string): boolean {
  return (
    text.length <= 1024 &&
    /^[a-zA-Z][\w.-]*:[^\s`]+$/.test(text) &&
    !hasUnprintable(text) &&
    !/[:/]\.{0,2}(?:\/|$)/.test(text)
  );
}

/**
 * The kind of guest in a backup. VMs: `vzdump-qemu-201-….vma.zst`, `pbs:backup/vm/201/…`. Anything else is a container.
 */
export function guestKindOfVolid(volid: string): GuestKind {
  return /:(?:backup\/)?(?:vm\/|.*vzdump-qemu-)\d/.test(volid) ? 'qemu' : 'lxc';
}

/** Whether a volid names a snapshot on a Proxmox Backup Server: `pbs:backup/ct/101/2026-11-22T20:16:47Z`. */
export function isPbsSnapshot(volid: string): boolean {
  return /^[^:]+:backup\/(?:ct|vm)\/\d+\/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/.test(volid);
}

/** The storage's name: `shared` of `shared:backup/vzdump-lxc-101-….tar.zst`. */
export function storageOf(volid: string): string {
  return volid.slice(0, volid.indexOf(':'));
}

/**
 * The part of the volid that is the same in every cluster that sees its storage: `backup/vzdump-lxc-101-….tar.zst`.
 */
export function archiveOf(volid: string): string {
  return volid.slice(volid.indexOf(':') + 1);
}

/** The volid of the same archive on a storage that another cluster calls `storage`. */
export function volidOnStorage(storage: string, volid: string): string {
  return `${storage}:${archiveOf(volid)}`;
}

/** The vmid of the guest that was backed up, from the backup's name; null: the name contains none. */
export function vmidOfVolid(volid: string): number | null {
  const [, vmid] = /:(?:backup\/)?(?:(?:ct|vm)\/|.*vzdump-(?:lxc|qemu)-)(\d{1,9})[/-]/.exec(volid) ?? [];
  return vmid === undefined ? null : Number(vmid);
}

/** The vmid in the name of a guest's volume, or in a path to or into it. A linked clone's name begins with its base. */
export function ownerOfVolume(source: string): number | null {
  const last = [...source.matchAll(/(?:^|[:/])(?:vm|subvol|basevol|base)-(\d+)-/g)].at(-1);
  return last === undefined ? null : Number(last[1]);
}
