/** The homes in which `init` is run: fresh installations without plugs, in which Proxmox's scheduler runs. */

import { configOf, equipmentFor, type Trait } from '../../../guest-traits.ts';
import { WorldFile } from '../../../scenarios/harness/world.ts';

/** `mutual` and the last two run ProxWarden on every node, and all others on a separate machine. */
export const TOPOLOGIES = [
  'three-nodes',
  'mutual',
  'qdevice',
  'manual-pair',
  'two-nodes',
  'on-three',
  'on-two',
] as const;

export interface Setup {
  readonly topology: (typeof TOPOLOGIES)[number];
  readonly alerts: 'buttons' | 'email';
  /** The backup job that exists before `init`. Without one, `init` creates it. */
  readonly job: 'none' | 'all guests' | 'vmids';
  /** Whether web fills more than half of a pool. */
  readonly isLarge: boolean;
  /** By guest. Only a guest's own node has its devices and files, and enough cores. */
  readonly traits?: Readonly<Record<string, Trait | undefined>>;
}

export const GUESTS = [
  { vmid: 101, name: 'web', node: 'pve1', isVm: false },
  { vmid: 102, name: 'db', node: 'pve2', isVm: false },
  { vmid: 103, name: 'hass', node: 'pve1', isVm: true },
] as const;
export const NAMES: readonly string[] = GUESTS.map(({ name }) => name);
export const ADDRESSES = { pve1: '10.0.0.11', pve2: '10.0.1.11' } as const;

export function isStandalone({ topology }: Setup): boolean {
  return topology === 'mutual' || topology === 'manual-pair';
}

export function sharesState({ topology }: Setup): boolean {
  return topology === 'on-three' || topology === 'on-two';
}

export function worldFor(setup: Setup): WorldFile {
  const { topology } = setup;
  const alone = (node: string): object => ({ ...clusterOf(setup, [node]), cluster: null });
  return WorldFile.parse({
    ...(isStandalone(setup)
      ? { ...alone('pve1'), others: { second: alone('pve2') } }
      : clusterOf(setup, topology.includes('three') ? ['pve1', 'pve2', 'pve3'] : ['pve1', 'pve2'])),
    qdevice: topology === 'qdevice',
    onNodes: topology === 'mutual' || sharesState(setup),
    outside: ['10.0.0.1:0', '10.0.0.9:2049'],
  });
}

function clusterOf({ topology, job, isLarge, traits = {} }: Setup, nodes: readonly string[]): object {
  const guests = GUESTS.filter(({ node }) => nodes.includes(node));
  const specOf = ({ vmid, name, node, isVm }: (typeof GUESTS)[number]): object => ({
    vmid,
    name,
    node,
    storage: 'local-lvm',
    serves: [`http 10.0.0.${vmid}:80`],
    ...(isLarge && name === 'web' ? { diskMiB: 64_000, usedMiB: 56_000 } : { diskMiB: 4000 }),
    ...(isVm
      ? { agent: true, config: configOf(traits[name] ?? {}, vmid) }
      : {
          raw: traits[name]?.raw,
          config: {
            ...configOf(traits[name] ?? {}, vmid),
            net0: `name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:${vmid - 90},ip=10.0.0.${vmid}/16,type=veth`,
          },
        }),
  });
  const servers =
    topology === 'mutual'
      ? Object.entries(ADDRESSES).map(([node, server]) => ({ id: `pbs-${node}`, type: 'pbs', server }))
      : [{ id: 'nas', type: 'nfs', server: '10.0.0.9' }];
  const storage = servers.find(({ id }) => id !== `pbs-${nodes[0]}`)?.id;
  const vmids = guests.map(({ vmid }) => vmid);
  const traitsOn = (node?: string): Trait[] =>
    GUESTS.flatMap((guest) => (guest.node === (node ?? guest.node) ? (traits[guest.name] ?? []) : []));
  return {
    nodes: nodes.map((name) => ({
      name,
      ...equipmentFor(traitsOn(), name !== 'pve1'),
      paths: equipmentFor(traitsOn(name), false).paths,
    })),
    rootLogin: true,
    scheduler: 'quiet',
    throughputMiB: 5000,
    storages: [
      { id: 'local', content: ['backup', 'iso', 'snippets'] },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'] },
      ...servers.map((one) => ({ ...one, export: one.id, content: ['backup'], shared: true, sizeMiB: 4e6 })),
    ],
    containers: guests.filter(({ isVm }) => !isVm).map(specOf),
    vms: guests.filter(({ isVm }) => isVm).map(specOf),
    ...(job === 'none'
      ? {}
      : {
          jobs: [
            { id: 'nightly', storage, prune: { 'keep-last': 3 }, ...(job === 'vmids' ? { vmids } : {}) },
          ],
          backups: vmids.map((vmid) => ({ vmid, storage, age: '15h' })),
        }),
  };
}
