/**
 * Resource mappings: a cluster's names for devices and directories of its nodes. Restoring a guest that uses one needs
 * a privilege for it.
 */

import { keyRule, type MappingType } from './config-keys.ts';
import type { ArchivedConfig } from './guest-config.ts';

/** A device of a VM. `path`: its value in the config. */
export type Device = ArchivedConfig['devices'][number];

/**
 * The node's hardware random number generator. Restoring a guest that uses it requires a privilege, as a mapping does.
 */
export const RANDOM_DEVICE = '/dev/hwrng';

/**
 * A token can neither restore nor delete a PCI device that is named by its address. So the restore replaces it with
 * this mapping, which a token may delete. The mapping does not exist, so the copy cannot start until it is deleted.
 */
const PLACEHOLDER = 'mapping=proxwarden-removed';

/** The mapping that a device names; null: it names a device of the node itself. */
export function mappingOf({ key, path }: Device): { readonly type: MappingType; readonly id: string } | null {
  const mapping = keyRule('qemu', key)?.mapping;
  if (mapping === undefined) return null;
  const parts = path.split(',');
  const prefix = `${mapping.option}=`;
  const named = parts.find((part) => part.startsWith(prefix))?.slice(prefix.length);
  const id = named ?? (mapping.isDefault ? parts.find((part) => !part.includes('=')) : undefined);
  return id === undefined ? null : { type: mapping.type, id };
}

/** The path of the privilege for a device, `/mapping/usb/stick`; null: it is a device of the node itself. */
export function mappingPath(device: Device): string | null {
  if (device.key.startsWith('rng') && device.path === RANDOM_DEVICE) return '/mapping/hwrng';
  const mapping = mappingOf(device);
  return mapping === null ? null : `/mapping/${mapping.type}/${mapping.id}`;
}

export function isUsbKey({ key }: { readonly key: string }): boolean {
  return keyRule('qemu', key)?.removal === 'spice';
}

/** Whether a device is a USB device of its node. No copy gets that, since only root may restore it. */
export function isHostUsbDevice(device: Device): boolean {
  return isUsbKey(device) && mappingPath(device) === null;
}

/** Whether the device is deleted from a copy after its restore. */
export function isDeletedFromCopy({ key }: Device, acceptLoss: readonly string[]): boolean {
  return keyRule('qemu', key)?.removal === 'delete' && acceptLoss.includes(key);
}

/**
 * The value that the restore call sets in place of a device that only root may restore; null: the archive's value
 * applies.
 */
export function replacementOf(device: Device, acceptLoss: readonly string[]): string | null {
  if (isHostUsbDevice(device)) return 'spice';
  return isDeletedFromCopy(device, acceptLoss) && mappingOf(device) === null ? PLACEHOLDER : null;
}

/** The paths on which a token needs Mapping.Use to restore these devices. */
export function requiredMappingPaths(devices: readonly Device[], acceptLoss: readonly string[]): string[] {
  return devices.flatMap(
    (device) => mappingPath({ ...device, path: replacementOf(device, acceptLoss) ?? device.path }) ?? [],
  );
}

/** Whether only one running VM can use the device. Several VMs can share a mediated PCI device. */
export function isExclusiveDevice({ key, path }: Device): boolean {
  return key.startsWith('hostpci') && !path.includes('mdev=');
}

/** The mapping's path for each device that the copy keeps and cannot share. */
export function exclusiveMappingPaths(devices: readonly Device[], acceptLoss: readonly string[]): string[] {
  return devices
    .filter((device) => isExclusiveDevice(device) && !isDeletedFromCopy(device, acceptLoss))
    .flatMap((device) => mappingPath(device) ?? []);
}
