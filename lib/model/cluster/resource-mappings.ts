/**
 * Resource mappings: a cluster's names for devices and folders of its nodes. Restoring a guest that uses one needs a privilege
 * for it.
 */
import { getOwn } from '../../util/lists.ts';

/** The path of the privileges and the option with the name, by key of the config. */
const KINDS: Readonly<Record<string, readonly [where: string, option: string]>> = {
  usb: ['/mapping/usb/', 'mapping='],
  hostpci: ['/mapping/pci/', 'mapping='],
  virtiofs: ['/mapping/dir/', 'dirid='],
};

/** Whether a virtual machine's device is a USB stick of its node. No copy gets that, since only root may restore it. */
export function isHostUsbDevice(device: { readonly key: string; readonly path: string }): boolean {
  return isUsbKey(device) && mappingPath(device) === null;
}

export function isUsbKey({ key }: { readonly key: string }): boolean {
  return key.startsWith('usb');
}

/** The node's own generator of random numbers. Whoever restores a guest that uses it needs a privilege, as for a mapping. */
export const RANDOM_DEVICE = '/dev/hwrng';

/**
 * The path of the privilege for a virtual machine's device, `/mapping/usb/stick`; null: it is a device of the node itself.
 * `path`: its value in the config.
 */
export function mappingPath({ key, path }: { readonly key: string; readonly path: string }): string | null {
  if (key.startsWith('rng') && path === RANDOM_DEVICE) return '/mapping/hwrng';
  const [where, option = ''] = getOwn(KINDS, key.replace(/\d+$/, '')) ?? [];
  if (where === undefined) return null;
  const parts = path.split(',');
  const named = parts.find((part) => part.startsWith(option))?.slice(option.length);
  // A folder's name may stand there without its key.
  const name = named ?? (key.startsWith('virtiofs') ? parts[0] : undefined);
  return name === undefined ? null : `${where}${name}`;
}
