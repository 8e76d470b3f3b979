/** Reads the parts of a virtual machine's config that can make a restore fail. */

import { keyPrefixes, keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import { RANDOM_DEVICE } from '../../model/cluster/resource-mappings.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import { configText } from '../../util/text.ts';
import {
  nameIn,
  memoryBytes,
  netOf,
  numberedEntries,
  parsePropertyString,
  sizeBytes,
} from './config-lines.ts';
import type { GuestConfig } from './raw-config.ts';
import { isOn } from './scalars.ts';

const DISKS = keyPrefixes('qemu', ({ part }) => part === 'disk');
const DEVICES = keyPrefixes('qemu', ({ part }) => part === 'device');
/** The names by which qemu-server recognises its cloud-init drive. */
const CLOUD_INIT = /[:/](?:vm-\d+-)?cloudinit(?:\.(?:raw|qcow2|vmdk))?$/;

export function vmFacts({ values }: Pick<GuestConfig, 'values'>): ArchivedConfig {
  const drives = DISKS.flatMap((bus) => numberedEntries(values, bus)).map(([key, value]) => {
    const { media, volume = 'none' } = parsePropertyString(value);
    return { key, value, media, volume };
  });
  const unused = numberedEntries(values, 'unused').map(([key, value]) => diskOf(key, value));
  /** The value of an option whose name may be left out. */
  const main = (key: string, name: string): string | null => {
    const given = parsePropertyString(values[key] ?? '');
    return nameIn(given[name] ?? given['volume']);
  };
  const cloudInitDrive = drives.find(({ volume }) => CLOUD_INIT.test(volume));
  const cloudInit = cloudInitDrive !== undefined;
  const snippets = cloudInit
    ? [...new Set(Object.values(parsePropertyString(values['cicustom'] ?? '')))]
    : [];
  // Proxmox VE compares this product with the node's processors, regardless of `vcpus`.
  const cpus = countOf(values['sockets'] ?? values['smp'] ?? '1') * countOf(values['cores'] ?? '1');
  const minMemory = countOf(values['balloon'] ?? '0') * 1024 ** 2;
  return {
    privileged: false,
    protection: isOn(values['protection']),
    template: isOn(values['template']),
    // QEMU runs every architecture.
    arch: null,
    memory: memoryBytes(values),
    features: [],
    hookscript: values['hookscript'] ?? null,
    // A node directory that is shared with the guest also counts as a device.
    devices: DEVICES.flatMap((prefix) => numberedEntries(values, prefix))
      .filter(([key, value]) => keyRule('qemu', key)?.portable?.test(value) !== true)
      .map(([key, value]) => ({ key, path: key.startsWith('rng') ? RANDOM_DEVICE : value })),
    raw: [],
    mounts: drives.filter(({ media }) => media !== 'cdrom').map(({ key, value }) => diskOf(key, value)),
    ...(unused.length === 0 ? {} : { unused }),
    nets: numberedEntries(values, 'net').map(([key, value]) => netOf(key, value)),
    vm: {
      args: values['args'] ?? null,
      machine: main('machine', 'type'),
      // Without KVM, QEMU emulates any processor.
      cpu: isOn(values['kvm'] ?? '1') ? main('cpu', 'cputype') : null,
      media: drives
        .filter(({ media, volume }) => media === 'cdrom' && volume !== 'none' && !CLOUD_INIT.test(volume))
        .map(({ key, volume }) => ({ key, source: volume })),
      cloudInit,
      ...(cloudInit ? { cloudInitStorage: configText(storageOf(cloudInitDrive.volume)) } : {}),
      ...(snippets.length === 0 ? {} : { snippets }),
      ...(cpus > 1 ? { cpus } : {}),
      ...(minMemory > 0 ? { minMemory } : {}),
      ...(values['ostype']?.startsWith('w') === true ? { isWindows: true } : {}),
      agent: isOn(main('agent', 'enabled') ?? undefined),
      hibernated: values['lock'] === 'suspended',
    },
  };
}

function countOf(value: string): number {
  return /^\d{1,9}$/.test(value) ? Number(value) : 0;
}

/** Reads a disk. It is backed up unless it has `backup=0`. */
function diskOf(key: string, value: string): Mount {
  const { volume, file, size, backup, ...options } = parsePropertyString(value);
  const source = volume ?? file ?? '';
  const [isDevice, isIncluded] = [source.startsWith('/'), isOn(backup ?? '1')];
  return {
    key,
    kind: isDevice ? 'device' : 'volume',
    source,
    path: '',
    bytes: sizeBytes(size),
    backup: !isDevice && isIncluded,
    ...(isDevice && isIncluded ? { dumped: true } : {}),
    options,
  };
}
