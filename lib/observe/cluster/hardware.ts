/** Reads only the hardware that VMs need on their targets. What cannot be read stays unknown. */

import pLimit from 'p-limit';
import { requiredCpuFlags, versionedMachineType } from '../../decide/placement/hardware.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { pciAddresses, type NodeHardware } from '../../model/cluster/node-hardware.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Reading } from '../../model/cluster/reading.ts';
import { isExclusiveDevice, mappingOf, type Device } from '../../model/cluster/resource-mappings.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { CallOptions } from '../../pve/http/transport.ts';
import { vmFacts } from '../../pve/replies/parse-vm.ts';
import type { MappingEntry } from '../../pve/resources/hardware.ts';
import { orUnknown } from '../../util/errors.ts';
import { CONCURRENCY, NODE_DEADLINE_MS, type ViewDeps } from './view.ts';

type Entry = MappingEntry & { readonly path: string };
type DeviceInUse = Device & { readonly vmid: number };

/** `targets`: the nodes that may take a copy with one of these configs. */
export async function readHardware(
  view: ClusterView,
  targets: ReadonlySet<string>,
  configs: readonly ArchivedConfig[],
  { api, signal }: ViewDeps,
): Promise<Reading> {
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  const known = <T>(read: Promise<T>): Promise<T | undefined> => orUnknown(read, signal);
  const namesMachine = configs.some(({ vm }) => versionedMachineType(vm) !== null);
  const needsFlags = configs.some(({ vm }) => requiredCpuFlags(vm).length > 0);
  const snippetStorages = new Set(
    configs.flatMap(({ vm, hookscript }) => [vm?.snippets ?? [], hookscript ?? []].flat()).map(storageOf),
  );
  const entries = await known(readMappings(api, configs, options));
  const responding = view.nodes.filter((node) => node.apiAnswers === true);
  const sources = responding.filter(({ name }) =>
    view.details.some(({ node, config }) => node === name && config.devices.some(isPciDevice)),
  );
  const nodes = await Promise.all([
    ...sources.map(async ({ name }) => ({ name, pci: await known(api.inspect.pciDevices(name, options)) })),
    ...responding
      .filter((node) => targets.has(node.name))
      .map(async ({ name }) => {
        const own = entries?.filter((entry) => entry.node === name) ?? [];
        const local = view.storages.filter(
          (storage) => storage.node === name && !storage.shared && snippetStorages.has(storage.storage),
        );
        const [machines, flags, snippets, inUse] = await Promise.all([
          namesMachine ? known(api.inspect.machineTypes(name, options)) : undefined,
          needsFlags ? known(api.inspect.processorFlags(name, options)) : undefined,
          local.length > 0
            ? known(Promise.all(local.map(({ storage }) => api.inspect.snippets(name, storage, options))))
            : undefined,
          own.some(isPciEntry) ? known(readPciInUse(api, view, name, options)) : [],
        ]);
        const mappings =
          entries === undefined || inUse === undefined ? undefined : mappingsOfNode(own, inUse);
        return { name, machines, flags, snippets: snippets?.flat(), mappings };
      }),
  ]);
  return { nodes };
}

function isPciDevice({ key }: Device): boolean {
  return key.startsWith('hostpci');
}

function isPciEntry({ path }: Entry): boolean {
  return path.startsWith('/mapping/pci/');
}

/** Undefined: no config names a mapping. */
async function readMappings(
  api: ViewDeps['api'],
  configs: readonly ArchivedConfig[],
  options: CallOptions,
): Promise<Entry[] | undefined> {
  const types = new Set(
    configs.flatMap(({ devices }) => devices.flatMap((device) => mappingOf(device)?.type ?? [])),
  );
  if (types.size === 0) return undefined;
  const lists = await Promise.all(
    [...types].map(async (type) =>
      (await api.inspect.mappings(type, options)).map((entry) => ({
        ...entry,
        path: `/mapping/${type}/${entry.id}`,
      })),
    ),
  );
  return lists.flat();
}

/** The PCI devices that running VMs of the node use exclusively. Several VMs can share a mediated device. */
async function readPciInUse(
  api: ViewDeps['api'],
  { guests }: ClusterView,
  node: string,
  options: CallOptions,
): Promise<DeviceInUse[]> {
  const running = guests.filter(
    (guest) => guest.node === node && guest.type === 'qemu' && guest.status === 'running',
  );
  const limit = pLimit(CONCURRENCY);
  const lists = await Promise.all(
    running.map(({ vmid }) =>
      limit(async () =>
        vmFacts(await api.config(node, vmid, options)).devices.map((device) => ({ ...device, vmid })),
      ),
    ),
  );
  return lists.flat().filter(isExclusiveDevice);
}

function mappingsOfNode(entries: readonly Entry[], inUse: readonly DeviceInUse[]): NodeHardware['mappings'] {
  return [...new Set(entries.map(({ path }) => path))].map((path) => {
    const own = entries.filter((entry) => entry.path === path && isPciEntry(entry));
    const users = inUse.filter((device) => own.some((entry) => usesEntry(device, entry)));
    const free = Math.max(own.length - users.length, 0);
    return { path, free, takenBy: free > 0 ? [] : [...new Set(users.map(({ vmid }) => vmid))] };
  });
}

function usesEntry(device: Device, { id, address }: Entry): boolean {
  const mapping = mappingOf(device);
  if (mapping !== null) return mapping.id === id;
  const offered = pciAddresses(address);
  return pciAddresses(device.path).some((used) =>
    offered.some((other) => other.startsWith(used) || used.startsWith(other)),
  );
}
