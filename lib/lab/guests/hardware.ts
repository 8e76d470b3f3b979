/** The node hardware that a VM needs in order to start. The checks and their messages are from Proxmox's source. */

import { guestsOf, type MappingSpec } from '../spec.ts';
import { TaskFailure } from '../tasks.ts';
import type { World } from '../world.ts';
import { parseConfig, parseProperties, type GuestConfig } from './config.ts';

const MIB = 1_048_576;
/** The memory that the node's OS uses. */
const SYSTEM_MIB = 1024;
const KINDS = { hostpci: 'pci', usb: 'usb', virtiofs: 'dir' } as const;

type MappingName = Pick<MappingSpec, 'kind' | 'id'>;
export type Mapping = MappingSpec & { readonly path: string };

export function cpusOf({ spec }: World, node: string): number {
  return spec.nodes.find(({ name }) => name === node)?.cpus ?? 2;
}

export function swapBytesOf({ spec }: World, node: string): number {
  return (spec.nodes.find(({ name }) => name === node)?.swapMiB ?? 0) * MIB;
}

/**
 * The cluster's mappings: those in the specification, plus those that only guest configs refer to, which exist on every
 * node.
 */
export function mappingsOf({ spec }: World): Mapping[] {
  const nodes = spec.nodes.map(({ name }) => name);
  const named = guestsOf(spec).flatMap(({ config = {} }) => mappingsIn(Object.entries(config)));
  const all: MappingSpec[] = [...(spec.mappings ?? []), ...named.map((name) => ({ ...name, nodes }))];
  return all
    .filter((mapping) => all.find((other) => isSame(mapping, other)) === mapping)
    .map((mapping, index) => {
      const paths = { pci: `0000:${80 + index}:00.0`, usb: `1-${index + 1}`, dir: `/srv/${mapping.id}` };
      return { ...mapping, path: mapping.path ?? paths[mapping.kind] };
    });
}

/** Fails the task if the node lacks the processors, devices, directories or memory that the VM needs. */
export function demandHardware(world: World, node: string, { values }: GuestConfig): void {
  if (values.get('kvm') !== '0' && world.spec.nodes.find(({ name }) => name === node)?.kvm === false)
    throw new TaskFailure(
      'KVM virtualisation configured, but not available. Either disable in VM configuration or enable in BIOS.',
    );
  const cpus = cpusOf(world, node);
  // `vcpus` does not lower the number that Proxmox compares.
  if (Number(values.get('sockets') ?? 1) * Number(values.get('cores') ?? 1) > cpus)
    throw new TaskFailure(`MAX ${cpus} vcpus allowed per VM on this node`);
  for (const name of mappingsIn(values)) demandMapping(world, node, name);
  demandPciDevices(world, node, values);
  demandMemory(world, node, values);
}

function demandMapping(world: World, node: string, name: MappingName): void {
  const mapping = mappingsOf(world).find((other) => isSame(name, other));
  if (mapping?.nodes.includes(node) === true) return;
  if (name.kind !== 'dir')
    throw new TaskFailure(`${name.kind.toUpperCase()} device mapping not found for '${name.id}'`);
  throw new TaskFailure(
    mapping === undefined
      ? `Directory ID ${name.id} does not exist.`
      : `No directory mapping for node ${node}.`,
  );
}

/** A PCI device has to exist, and belongs to one running VM at a time. */
function demandPciDevices(world: World, node: string, values: GuestConfig['values']): void {
  const present = world.spec.nodes.find(({ name }) => name === node)?.pci;
  for (const { address, isMapped } of pciDevicesIn(world, values)) {
    if (!isMapped && present?.some(({ id }) => id.startsWith(address)) === false)
      throw new TaskFailure(`no PCI device found for '${address}'`);
    for (const { vmid } of world.guests.copies().filter((copy) => copy.node === node)) {
      const other = parseConfig(world.cfs.read(node, vmid) ?? '');
      if (pciDevicesIn(world, other.values).some((device) => device.address === address))
        throw new TaskFailure(`PCI device '${address}' already in use by VMID '${vmid}'`);
    }
  }
}

/**
 * QEMU maps all of a VM's memory at once, with or without ballooning, and Linux refuses a mapping that is larger than
 * RAM and swap together. A PCI device or huge pages pin the memory, so then it has to be free.
 */
function demandMemory(world: World, node: string, values: GuestConfig['values']): void {
  const wanted = Number(parseProperties(values.get('memory') ?? '512', 'current').get('current')) * MIB;
  const { memoryBytes } = world.nodes.get(node);
  const isPinned = [...values.keys()].some((key) => /^(?:hostpci\d+|hugepages)$/.test(key));
  const usedMiB = world.guests
    .copies()
    .filter((copy) => copy.node === node)
    .reduce((sum, copy) => sum + copy.memoryMiB, SYSTEM_MIB);
  if (wanted > memoryBytes + (isPinned ? -usedMiB * MIB : swapBytesOf(world, node)))
    throw new TaskFailure('start failed: QEMU exited with code 1');
}

function pciDevicesIn(world: World, values: GuestConfig['values']): { address: string; isMapped: boolean }[] {
  return [...values]
    .filter(([key]) => /^hostpci\d+$/.test(key))
    .map(([, value]) => {
      const options = parseProperties(value, 'host');
      const mapped = mappingsOf(world).find(
        ({ kind, id }) => kind === 'pci' && id === options.get('mapping'),
      );
      const address = mapped?.path ?? options.get('host') ?? '';
      return {
        address: /^\w{4}:/.test(address) ? address : `0000:${address}`,
        isMapped: mapped !== undefined,
      };
    });
}

function mappingsIn(values: Iterable<readonly [string, string]>): MappingName[] {
  return [...values].flatMap(([key, value]) =>
    Object.entries(KINDS).flatMap(([prefix, kind]) => {
      if (key.replace(/\d+$/, '') !== prefix) return [];
      const id =
        kind === 'dir' ? parseProperties(value, 'dirid').get('dirid') : parseProperties(value).get('mapping');
      return id === undefined ? [] : [{ kind, id }];
    }),
  );
}

function isSame(a: MappingName, b: MappingName): boolean {
  return a.kind === b.kind && a.id === b.id;
}
