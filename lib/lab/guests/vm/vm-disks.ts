/** The drives in a VM's config. */

import { parseProperties, type GuestConfig } from '../config.ts';

const DRIVE = /^(?:(?:ide|sata|scsi|virtio)\d+|efidisk0|tpmstate0)$/;

export function isDrive(key: string): boolean {
  return DRIVE.test(key);
}

/** `none,media=cdrom`, an ISO, or cloud-init's image. */
export function isCdrom(value: string): boolean {
  return parseProperties(value).get('media') === 'cdrom';
}

/** Whether a drive is the cloud-init image, which Proxmox recreates at each start. */
export function isCloudInit(value: string): boolean {
  return /[:/](?:vm-\d+-)?cloudinit(?:\.(?:raw|qcow2|vmdk))?$/.test(volumeIn(value));
}

/** The volumes that a `cicustom` value names: `user=local:snippets/user.yaml`. */
export function snippetsIn(cicustom: string): string[] {
  return [...parseProperties(cicustom).values()].filter((volid) => volid !== '');
}

/** The volume of a config entry: `local:201/vm-201-disk-0.raw`, `none`; empty if the entry is missing. */
export function volumeIn(value: string): string {
  const parts = parseProperties(value);
  return parts.get('') ?? parts.get('file') ?? '';
}

/** All drives, including CD-ROMs, sorted by name. */
export function drivesOf({ values }: GuestConfig): [string, string][] {
  return [...values].filter(([key]) => isDrive(key)).toSorted(([a], [b]) => (a < b ? -1 : 1));
}

/** The data drives, excluding CD-ROMs. */
export function disksOf(config: GuestConfig): [string, string][] {
  return drivesOf(config).filter(([, value]) => !isCdrom(value));
}

/** The detached volumes of a guest of either kind. */
export function unusedOf({ values }: GuestConfig): [string, string][] {
  return [...values].filter(([key]) => /^unused\d+$/.test(key));
}

/** Whether a drive stores UEFI or TPM state. */
export function isFirmware(key: string): boolean {
  return key === 'efidisk0' || key === 'tpmstate0';
}

/** The boot disk, which in the lab carries the guest's identity. */
export function bootDisk(config: GuestConfig): [string, string] | undefined {
  const disks = disksOf(config).filter(([key]) => !isFirmware(key));
  const order = /order=([\w;]+)/.exec(config.values.get('boot') ?? '')?.[1]?.split(';') ?? [];
  return order.flatMap((key) => disks.filter(([diskKey]) => diskKey === key))[0] ?? disks[0];
}
