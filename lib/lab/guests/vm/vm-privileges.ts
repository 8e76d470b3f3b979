/** The privileges for changing a VM's config. Measured on 9.2, key by key. */

import type { Caller } from '../../api/access/auth.ts';
import { ApiError, denied } from '../../api/http.ts';
import { parseProperties } from '../config.ts';
import { isCdrom, isDrive } from './vm-disks.ts';

const ROOT_ONLY = /^(?:args|hookscript|lock|vmgenid|affinity|parallel\d+)$/;

/** The first matching pattern counts. */
const PRIVILEGES: readonly (readonly [RegExp, string])[] = [
  [/^(?:net\d+|ipconfig\d+|nameserver|searchdomain|sshkeys|ci\w+)$/, 'VM.Config.Network'],
  [/^(?:boot|bootdisk|vmstatestorage|unused\d+)$/, 'VM.Config.Disk'],
  [/^(?:memory|balloon|shares|hugepages)$/, 'VM.Config.Memory'],
  [/^(?:cores|cpu|cpulimit|cpuunits|numa\d*|sockets|vcpus)$/, 'VM.Config.CPU'],
  [
    /^(?:machine|vga|serial\d+|usb\d+|tablet|kvm|smbios1|hotplug|watchdog|audio0|rng0|acpi|scsihw)$/,
    'VM.Config.HWType',
  ],
];

interface Change {
  readonly key: string;
  /** The new value or, if the key is removed, the old one. */
  readonly value: string;
}

/** Throws a 403, or Proxmox's error for keys that only root may change. `demand` requires a privilege on this VM. */
export function demandKey(caller: Caller, demand: (privilege: string) => void, { key, value }: Change): void {
  if (key === 'startup') return caller.demand('/', 'Sys.Modify');
  if (ROOT_ONLY.test(key)) {
    if (caller.id !== 'root@pam') throw new ApiError(500, `only root can set '${key}' config`);
    return;
  }
  if (isDrive(key) || key === 'cdrom')
    return demand(isCdrom(value) || key === 'cdrom' ? 'VM.Config.CDROM' : 'VM.Config.Disk');
  if (!key.startsWith('hostpci'))
    demand(PRIVILEGES.find(([pattern]) => pattern.test(key))?.[1] ?? 'VM.Config.Options');
  const refused = deviceProblem(caller, { key, value });
  if (refused !== null) throw refused;
}

/**
 * The error for a device that the caller may not use. Only root@pam may pass through a host device directly; even
 * root's tokens may not. A mapped device or a directory shared with a guest requires a privilege on its mapping
 * (Proxmox's source).
 */
export function deviceProblem(caller: Caller, { key, value }: Change): ApiError | null {
  if (caller.id === 'root@pam') return null;
  if (/^rng\d+$/.test(key))
    return parseProperties(value, 'source').get('source') !== '/dev/hwrng' ||
      caller.may('/mapping/hwrng', 'Mapping.Use')
      ? null
      : denied('/mapping/hwrng', 'Mapping.Use');
  const [, kind = ''] = /^(usb|hostpci|virtiofs)\d+$/.exec(key) ?? [];
  const given = parseProperties(value, kind === 'virtiofs' ? 'dirid' : 'host');
  const name = given.get('mapping') ?? given.get('dirid');
  if (kind !== '' && name !== undefined) {
    const path = `/mapping/${{ usb: 'usb', hostpci: 'pci', virtiofs: 'dir' }[kind] ?? ''}/${name}`;
    return caller.may(path, 'Mapping.Use') ? null : denied(path, 'Mapping.Use');
  }
  const problem = realDevice(key, value);
  return problem === null ? null : new ApiError(500, problem);
}

function realDevice(key: string, value: string): string | null {
  if (/^hostpci\d+$/.test(key)) return `only root can set '${key}' config for non-mapped devices`;
  const isReal = /^usb\d+$/.test(key) && !/^(?:host=)?spice\b/.test(value);
  return isReal ? `only root can set '${key}' config for real devices` : null;
}
