/** The example: small nodes with a few containers and a virtual machine. Its inventory is in example-inventory.ts. */

import { DRILL_POOL, grantsFor, privilegesOf } from '../../model/cluster/roles.ts';
import { InputError } from '../../util/errors.ts';
import type { ContainerSpec, ServiceSpec, StorageSpec, VmSpec, WorldSpec } from '../spec.ts';
import { nodeNames, DEFAULT_TOPOLOGY, type Topology } from './topology.ts';

/** The loopback ports of the example, all derived from one base. */
export interface ExamplePorts {
  /** By node. */
  readonly api: Readonly<Record<string, number>>;
  /** A canary: a port that always responds, as a NAS would. */
  readonly nas: number;
  readonly plugs: number;
  /** Both tcp and udp. */
  readonly dns: number;
  readonly web: number;
  readonly wiki: number;
  readonly db: number;
  readonly homeassistant: number;
}

/**
 * The token's ID. Its secret is generated when the lab starts. The user differs from the one that `init` creates, which
 * must not exist yet.
 */
export const EXAMPLE_TOKEN_ID = 'lab@pve!proxwarden';
/** The password of root@pam, for practicing `init`. It grants access only to the simulation on this machine. */
export const EXAMPLE_PASSWORD = 'lab-root';

const HOST = '127.0.0.1';
/** The offset of the first node's API port from the base. */
export const FIRST_API = 6;
const MIB_PER_SECOND = 50;
const HOUR_SECONDS = 3600;

/** Returns the ports for a base. Throws InputError if the base is out of range. */
export function examplePorts(portBase: number, shape: Topology = DEFAULT_TOPOLOGY): ExamplePorts {
  if (!Number.isInteger(portBase) || portBase < 1024 || portBase > 65_400) {
    throw new InputError(`the lab's port base must be a whole number from 1024 to 65400, not ${portBase}`);
  }
  return {
    api: Object.fromEntries(nodeNames(shape).map((name, index) => [name, portBase + FIRST_API + 10 * index])),
    nas: portBase + 49,
    plugs: portBase + 71,
    dns: portBase + 53,
    web: portBase + 80,
    wiki: portBase + 81,
    db: portBase + 32,
    homeassistant: portBase + 23,
  };
}

/**
 * The nodes' SSH port in the inventory. Nothing listens on it: the lab's ssh program uses it to recognize lab nodes.
 */
export function sshPort(portBase: number): number {
  return portBase + 22;
}

/**
 * The address that the cluster reports for a node or guest, for `init` to discover. On Linux all of 127/8 is loopback,
 * so each gets a separate address there, unique across labs. On other platforms the result is null. It is never an
 * address in another network, where a client could reach unrelated hosts.
 */
function ownAddress(portBase: number, host: number): string | null {
  return process.platform === 'linux' ? `127.${portBase >> 8}.${portBase & 255}.${host}` : null;
}

export function nodeAddress(portBase: number, index: number): string | null {
  return ownAddress(portBase, 11 + index);
}

export function backupServerAddress(portBase: number): string | null {
  return ownAddress(portBase, 8);
}

/**
 * The home node and failover targets of each guest. Nodes that do not exist are omitted, and additional nodes are
 * appended.
 */
const HOMES = {
  dns: { vmid: 101, home: 'pve1', targets: ['pve2', 'pve3'] },
  web: { vmid: 102, home: 'pve1', targets: ['pve3', 'pve2'] },
  db: { vmid: 103, home: 'pve2', targets: ['pve1', 'pve3'] },
  wiki: { vmid: 104, home: 'pve3', targets: ['pve1'] },
  homeassistant: { vmid: 105, home: 'pve1', targets: ['pve2', 'pve3'] },
} as const;
export type ExampleName = keyof typeof HOMES;

/** Each stand-alone node assigns vmids independently, so the vmids overlap. A mutual pair would need namespaces for that. */
const STANDALONE_VMIDS: Partial<Record<ExampleName, number>> = { db: 101, wiki: 102 };

export interface Place {
  readonly vmid: number;
  /** The suffix of the guest's IP and MAC addresses, unique among the guests. */
  readonly host: number;
  readonly home: string;
  readonly targets: readonly string[];
}

export function placeOf(name: ExampleName, shape: Topology): Place {
  const { vmid, home, targets } = HOMES[name];
  const nodes = nodeNames(shape);
  return {
    vmid: (shape.standalone && shape.mutual !== true ? STANDALONE_VMIDS[name] : undefined) ?? vmid,
    host: vmid,
    home: nodes.includes(home) ? home : 'pve2',
    targets: [...targets, ...(name === 'wiki' ? [] : nodes.slice(3))].filter((node) => nodes.includes(node)),
  };
}

interface Wanted {
  readonly portBase: number;
  readonly secret: string;
  readonly shape?: Topology;
}

/** Returns a single world for the cluster, or one for each stand-alone node. */
export function exampleWorlds(wanted: Wanted): WorldSpec[] {
  const { shape = DEFAULT_TOPOLOGY } = wanted;
  return shape.standalone
    ? nodeNames(shape).map((alone) => exampleWorld({ ...wanted, alone }))
    : [exampleWorld(wanted)];
}

/**
 * Cluster `home`, or the stand-alone node `alone`: local disks, a NAS or a backup server, and guests with two backups
 * each. `secret` is the API token's. The token has exactly the privileges that ProxWarden needs.
 */
export function exampleWorld(wanted: Wanted & { readonly alone?: string }): WorldSpec {
  const { portBase, secret, shape = DEFAULT_TOPOLOGY, alone } = wanted;
  const ports = examplePorts(portBase);
  const here = (node: string): boolean => alone === undefined || node === alone;
  const http = (port: number): ServiceSpec => ({ kind: 'http', host: HOST, port });
  const tcp = (port: number): ServiceSpec => ({ kind: 'tcp', host: HOST, port });
  /**
   * Each container's service also responds at the container's own address, unless its port is below 1024, which would
   * require root.
   */
  const all: readonly (readonly [ExampleName, number, readonly ServiceSpec[], own: ServiceSpec])[] = [
    ['dns', 96, [{ kind: 'dns', host: HOST, port: ports.dns }, tcp(ports.dns)], http(8081)],
    ['web', 128, [http(ports.web)], http(8080)],
    ['db', 192, [tcp(ports.db)], tcp(5432)],
    ['wiki', 128, [http(ports.wiki)], http(3000)],
  ];
  const containers = all
    .map(([name, diskMiB, services, own]) => {
      const place = placeOf(name, shape);
      const ip = ownAddress(portBase, place.host);
      const guest = container(name, place, diskMiB);
      if (ip === null) return { ...guest, services };
      // There are two routers, because one canary would not be enough.
      const gateway = ownAddress(portBase, name === 'web' || name === 'wiki' ? 2 : 1) ?? ip;
      return { ...guest, ip: `${ip}/24`, gateway, services: [...services, { ...own, host: ip }] };
    })
    .filter(({ node }) => here(node))
    // ProxWarden starts the guests of stand-alone nodes, except for a mutual pair's name server and unprotected guest.
    .map((guest) => ({
      ...guest,
      onboot: alone === undefined || (shape.mutual === true && ['dns', 'wiki'].includes(guest.hostname)),
    }));
  const vm = placeOf('homeassistant', shape);
  const address = ownAddress(portBase, vm.host);
  const vms: readonly VmSpec[] = here(vm.home)
    ? [
        {
          ...container('homeassistant', vm, 256),
          onboot: alone === undefined,
          agent: true,
          bootSeconds: 8,
          ...(address === null ? {} : { ip: `${address}/24` }),
          services: [
            http(ports.homeassistant),
            ...(address === null ? [] : [{ ...http(8123), host: address }]),
          ],
        },
      ]
    : [];
  const backups = backupStorage(shape, shape.mutual === true ? otherNode(alone) : alone);
  const storages: readonly StorageSpec[] = [
    {
      id: 'local',
      type: 'dir',
      path: '/var/lib/vz',
      content: ['rootdir', 'images', 'vztmpl'],
      sizeMiB: 20_480,
    },
    ...(alone === undefined ? [backups] : nodeNames(shape).map((node) => backupStorage(shape, node))).map(
      (id, index): StorageSpec => ({
        id,
        type: shape.pbs ? 'pbs' : 'dir',
        path: `/mnt/pve/${id}`,
        content: ['backup'],
        shared: true,
        sizeMiB: 102_400,
        server:
          (shape.mutual === true ? nodeAddress(portBase, index) : backupServerAddress(portBase)) ??
          '127.0.0.2',
        // Stand-alone nodes are independent, but see the same backups.
        ...(alone === undefined ? {} : { export: id }),
      }),
    ),
  ];
  return {
    cluster: alone === undefined ? 'home' : null,
    nodes: nodeNames(shape)
      .map((name, index) => ({ name, ip: nodeAddress(portBase, index) ?? '', memoryMiB: 8192 }))
      .filter(({ name }) => here(name)),
    ...(shape.qdevice ? { qdevice: { host: ownAddress(portBase, 9) ?? 'qdevice' } } : {}),
    storages,
    containers,
    vms,
    backups: [...containers, ...vms].flatMap(({ vmid }) =>
      [28, 4].map((hours) => ({
        vmid,
        storage: backups,
        ageSeconds: hours * HOUR_SECONDS,
        ...(shape.pbs ? { verification: 'ok' as const } : {}),
      })),
    ),
    pools: [DRILL_POOL],
    jobs: [{ id: 'nightly', storage: backups, schedule: '21:00', prune: { 'keep-last': 7 } }],
    users: [{ id: 'root@pam', password: EXAMPLE_PASSWORD, privileges: { '/': ['*'] } }],
    tokens: [{ id: EXAMPLE_TOKEN_ID, secret, privileges: leastPrivileges(storages) }],
    throughputMiB: MIB_PER_SECOND,
  };
}

/** The other node of a mutual pair. */
export function otherNode(node: string | undefined): string {
  return node === 'pve1' ? 'pve2' : 'pve1';
}

/** Each stand-alone node has a dedicated storage, because Proxmox VE prunes by vmid. */
export function backupStorage({ pbs }: Topology, alone: string | undefined): string {
  return `${pbs ? 'pbs' : 'nas'}${alone === undefined ? '' : `-${alone}`}`;
}

function container(hostname: string, { vmid, host, home: node }: Place, diskMiB: number): ContainerSpec {
  return {
    vmid,
    node,
    hostname,
    onboot: true,
    running: true,
    memoryMiB: 512,
    diskMiB,
    storage: 'local',
    mac: `BC:24:11:00:01:${(host - 100).toString(16).padStart(2, '0').toUpperCase()}`,
  };
}

/** The privileges that `init` gives a token. */
function leastPrivileges(storages: readonly StorageSpec[]): Record<string, readonly string[]> {
  const held: Record<string, readonly string[]> = {};
  for (const { path, role } of grantsFor(storages.map(({ id }) => id)))
    held[path] = [...(held[path] ?? []), ...privilegesOf(role)];
  return held;
}
