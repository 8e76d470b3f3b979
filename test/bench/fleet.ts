/** Clusters of any size: the worlds of their labs, and the matching inventory. */
import type { ContainerSpec, WorldSpec } from '../../lib/lab/spec.ts';
import { tokenSecret } from '../secrets.ts';

export interface Fleet {
  readonly clusters: number;
  /** Nodes per cluster. */
  readonly nodes: number;
  /** Containers in all clusters together. */
  readonly containers: number;
  /** The checks of each container, at its own address. TCP and HTTP checks use the ports of targets.ts. */
  readonly checks: readonly ('tcp' | 'http' | 'ping')[];
}

/** The ports on which targets.ts listens, at every loopback address. */
export interface TargetPorts {
  readonly tcp: number;
  readonly http: number;
}

export const TOKEN_ID = 'proxwarden@pve!bench';
const CONTAINERS_MAX = 60_000;

export interface FleetContainer {
  readonly name: string;
  readonly vmid: number;
  readonly cluster: string;
  readonly node: string;
  /** The container's own loopback address. */
  readonly host: string;
}

export function clusterNames({ clusters }: Fleet): string[] {
  return Array.from({ length: clusters }, (_, n) => `c${n + 1}`);
}

export function nodeNames(cluster: string, { nodes }: Fleet): string[] {
  return Array.from({ length: nodes }, (_, n) => `${cluster}-pve${n + 1}`);
}

/** Distributes the containers evenly over the clusters and their nodes. */
export function containersOf(fleet: Fleet): FleetContainer[] {
  if (fleet.containers > CONTAINERS_MAX) throw new Error('more containers than loopback addresses');
  const clusters = clusterNames(fleet);
  return Array.from({ length: fleet.containers }, (_, n) => {
    const cluster = clusters[n % fleet.clusters] ?? '';
    const nth = Math.floor(n / fleet.clusters);
    const node = nodeNames(cluster, fleet)[nth % fleet.nodes] ?? '';
    return { name: `app-${n + 1}`, vmid: 1000 + nth, cluster, node, host: `127.1.${n >> 8}.${n & 255}` };
  });
}

/** The world of one cluster's lab. */
export function worldOf(fleet: Fleet, cluster: string, secret = tokenSecret()): WorldSpec {
  const containers = containersOf(fleet).filter((c) => c.cluster === cluster);
  return {
    cluster,
    nodes: nodeNames(cluster, fleet).map((name, n) => ({ name, ip: `192.0.2.${n + 1}`, memoryMiB: 262_144 })),
    storages: [
      { id: 'local', path: '/var/lib/vz', content: ['rootdir', 'images'] },
      { id: 'nas', path: '/mnt/pve/nas', content: ['backup'], shared: true },
    ],
    containers: containers.map(({ name, vmid, node }): ContainerSpec => ({
      vmid,
      node,
      hostname: name,
      onboot: true,
      running: true,
      memoryMiB: 128,
      diskMiB: 64,
      ip: 'dhcp',
    })),
    backups: containers.map(({ vmid }) => ({ vmid, storage: 'nas', ageSeconds: 3600 })),
    // A nightly job for all guests, so that every container has backups.
    jobs: [{ id: 'nightly', storage: 'nas', schedule: '21:00' }],
    tokens: [{ id: TOKEN_ID, secret, privileges: { '/': ['*'] } }],
  };
}

export interface InventoryPorts {
  /** The API port of each node. */
  readonly api: Readonly<Record<string, number>>;
  readonly targets: TargetPorts;
}

/** Returns an inventory file for each cluster, by the cluster's name. The files expect `token` and `ca.pem` in the same directory. */
export function inventoryOf(fleet: Fleet, { api, targets }: InventoryPorts): Record<string, string> {
  const all = containersOf(fleet);
  return Object.fromEntries(
    clusterNames(fleet).map((cluster) => {
      const nodes = nodeNames(cluster, fleet);
      const lines = [
        `cluster: ${cluster}`,
        'api:',
        '  endpoints:',
        ...nodes.map((node) => `    - https://127.0.0.1:${api[node] ?? 0}`),
        '  token: file:token',
        '  tls: { ca: ca.pem }',
        `canaries: [tcp:127.0.0.1:${targets.tcp}]`,
        'nodes:',
        ...nodes.map((node) => `  ${node}: { fence: [manual] }`),
        'defaults:',
        '  backup: { storage: nas }',
        '  failover: { auto: true, restoreStorage: local }',
        'containers:',
        ...all
          .filter((c) => c.cluster === cluster)
          .flatMap(({ name, vmid, node, host }) => [
            `  ${name}:`,
            `    vmid: ${vmid}`,
            `    nodes: [${nodes.filter((other) => other !== node).join(', ')}]`,
            '    checks:',
            ...fleet.checks.map((kind) => `      - ${kind}: ${targetOf(kind, host, targets)}`),
          ]),
      ];
      return [`${cluster}.yaml`, `${lines.join('\n')}\n`];
    }),
  );
}

function targetOf(kind: Fleet['checks'][number], host: string, targets: TargetPorts): string {
  switch (kind) {
    case 'tcp':
      return `${host}:${targets.tcp}`;
    case 'http':
      return `http://${host}:${targets.http}/`;
    case 'ping':
      return host;
  }
}
