/** Draws a home: its nodes with the installer's disks, its guests, and where its backups go. All sizes are GiB. */

import { EXT4_SHARE } from '../../../../lib/lab/storage/types.ts';
import { sum } from '../../../../lib/util/lists.ts';
import { numbers } from '../../../numbers.ts';

/** By the GB on a disk's label: the system's file system and the thin pool. ZFS has one pool of about their sum. */
const INSTALLER = [
  { gb: 128, system: 38.6, pool: 53.9 },
  { gb: 256, system: 67.7, pool: 141.2 },
  { gb: 512, system: 93.9, pool: 348.8 },
  { gb: 1000, system: 93.9, pool: 793.8 },
  { gb: 2000, system: 93.9, pool: 1710 },
] as const;
/** Proxmox VE itself, ISOs and templates. */
export const SYSTEM_USED = 8;
export const DATA_DISK = 900;
/** In the lab, an archive has this share of its guest's data. */
export const ARCHIVE_SHARE = 0.6;
/** What a restore must be expected to leave free. */
export const POOL_RESERVE = 3;
const SHARED_SIZE = 8000;

export interface Node {
  readonly name: string;
  readonly gb: number;
  readonly system: number;
  readonly pool: number;
  readonly memory: number;
}

export interface Guest {
  readonly vmid: number;
  readonly name: string;
  readonly kind: 'ct' | 'vm';
  readonly node: string;
  readonly disk: number;
  readonly used: number;
  readonly memory: number;
}

export interface Layout {
  readonly nodes: readonly Node[];
  readonly isZfs: boolean;
  readonly guests: readonly Guest[];
  readonly backupsOn: 'nas' | 'pbs' | 'data' | 'local';
  /** How many archives the owner's job keeps; null: there is no job. */
  readonly jobKeeps: number | null;
  /** The owner agrees if `init` offers to disable that job. */
  readonly givesUpJob: boolean;
  /** These happen after the first night. */
  readonly added: Guest;
  readonly grown: Guest;
  /** Never pve2, where the owner works. */
  readonly failing: string;
  readonly extras?: Extras;
}

/** Most of these name a guest. */
export interface Extras {
  /** After the first night. */
  readonly suspended: string | undefined;
  readonly standby: string | undefined;
  /** Other data then fills a node's pool to this share. */
  readonly fullPool: { readonly node: string; readonly share: number } | undefined;
  /** In the last nights. */
  readonly outdatedCheck: string | undefined;
  readonly hanging: string | undefined;
  readonly changedMode: { readonly name: string; readonly mode: 'observe' | 'off' } | undefined;
}

export function drawLayout(seed: number): Layout {
  const random = numbers(seed);
  const oneOf = <T>(first: T, ...more: T[]): T => more[Math.floor(random() * (more.length + 1))] ?? first;
  /** Each doubling is equally likely. */
  const between = (least: number, most: number): number => least * (most / least) ** random();
  const nodes = ['pve1', 'pve2', 'pve3'].slice(0, oneOf(2, 2, 3)).map((name) => ({
    name,
    ...oneOf<Omit<Node, 'name' | 'memory'>>(...INSTALLER),
    memory: oneOf(16, 32, 64),
  }));
  const guests: Guest[] = [];
  /** An owner fills a node to 70% at most. */
  const spaceOn = (name: string): Pick<Guest, 'used' | 'memory'> => {
    const { pool = 0, memory = 0 } = nodes.find((node) => node.name === name) ?? {};
    const own = guests.filter(({ node }) => node === name);
    return {
      used: pool * 0.7 - sum(own.map(({ used }) => used)),
      memory: memory * 0.7 - sum(own.map((guest) => guest.memory)),
    };
  };
  const drawGuest = (node: string, kind: Guest['kind']): Guest => {
    const [vmid, space, disk] = [101 + guests.length, spaceOn(node), Math.round(between(1, 300))];
    const used = Math.max(Math.min(disk * (0.1 + 0.6 * random()), space.used / 2), 0.1);
    const memory = Math.max(
      Math.min(kind === 'vm' ? oneOf(1, 2, 4, 8) : oneOf(0.5, 1, 2), space.memory / 2),
      0.25,
    );
    return { vmid, name: `${kind}${vmid}`, kind, node, disk, used, memory };
  };
  const anyNode = (): string => oneOf('pve1', ...nodes.slice(1).map(({ name }) => name));
  const failing = nodes.length === 3 ? oneOf('pve1', 'pve3') : 'pve1';
  const first = drawGuest(failing, oneOf('ct', 'vm'));
  guests.push(first);
  for (const count = Math.round(between(2, 20)); guests.length < count;)
    guests.push(drawGuest(anyNode(), oneOf('ct', 'ct', 'vm')));
  const growing = oneOf(first, ...guests.slice(1));
  const more = Math.min(
    growing.used * oneOf(0.2, 1, 2),
    growing.disk * 0.9 - growing.used,
    spaceOn(growing.node).used / 2,
  );
  const sometimes = <T>(value: T): T | undefined => (random() < 0.5 ? value : undefined);
  const anyGuest = (): string => oneOf(first, ...guests.slice(1)).name;
  const containers = guests.filter(({ kind }) => kind === 'ct');
  return withinPools({
    nodes,
    isZfs: oneOf(false, false, true),
    backupsOn: oneOf('local', 'local', 'local', 'data', 'nas', 'pbs'),
    jobKeeps: oneOf(null, null, 2, 7),
    givesUpJob: oneOf(true, false),
    added: drawGuest(anyNode(), 'vm'),
    grown: { ...growing, used: growing.used + Math.max(more, 0) },
    guests,
    failing,
    // New draws go last, so that a seed keeps its nodes and guests.
    extras: {
      suspended: sometimes(oneOf(containers[0], ...containers.slice(1))?.name),
      standby: sometimes(anyGuest()),
      fullPool: sometimes({ node: anyNode(), share: oneOf(0.8, 0.9, 0.95) }),
      outdatedCheck: sometimes(anyGuest()),
      hanging: sometimes(anyGuest()),
      changedMode: sometimes({ name: anyGuest(), mode: oneOf<'observe' | 'off'>('observe', 'off') }),
    },
  });
}

/** Gives a node's containers smaller disks if their empty file systems would fill its thin pool. The data stays. */
function withinPools(layout: Layout): Layout {
  const { nodes, isZfs, guests, added, grown } = layout;
  const atMost = (guest: Guest): number => (guest.vmid === grown.vmid ? grown : guest).used;
  const taken = (guest: Guest): number => atMost(guest) + (guest.kind === 'ct' ? guest.disk * EXT4_SHARE : 0);
  const full = nodes.filter(
    ({ name, pool }) =>
      !isZfs && sum([...guests, added].filter(({ node }) => node === name).map(taken)) > pool - POOL_RESERVE,
  );
  const fitted = (guest: Guest): Guest =>
    guest.kind === 'ct' && full.some(({ name }) => name === guest.node)
      ? { ...guest, disk: Math.min(guest.disk, Math.ceil(2 * atMost(guest))) }
      : guest;
  return { ...layout, guests: guests.map(fitted), grown: fitted(grown) };
}

export function titleOf({ nodes, isZfs, guests, backupsOn, jobKeeps }: Layout): string {
  const disks = `${nodes.map(({ gb }) => gb).join(', ')} GB on ${isZfs ? 'ZFS' : 'LVM-thin'}`;
  const data = Math.round(sum(guests.map(({ used }) => used)));
  return `${disks}; ${guests.length} guests with ${data} GiB; ${backupsOn} ${jobKeeps === null ? 'without' : 'with'} a job`;
}

export function poolOf({ isZfs }: Layout): string {
  return isZfs ? 'local-zfs' : 'local-lvm';
}

export const mib = (gib: number): number => Math.round(gib * 1024);

/** The keys of a world.yaml. */
export function worldOf(layout: Layout): object {
  const { nodes, isZfs, backupsOn, jobKeeps } = layout;
  const sizes = (of: (node: Node) => number): Record<string, number> =>
    Object.fromEntries(nodes.map((node) => [node.name, mib(of(node))]));
  const pool = { id: poolOf(layout), content: ['rootdir', 'images'] };
  const local = { id: 'local', path: '/var/lib/vz', content: ['iso', 'backup'], otherMiB: mib(SYSTEM_USED) };
  const shared = { content: ['backup'], server: '10.0.0.9', shared: true, sizeMiB: mib(SHARED_SIZE) };
  const further = {
    local: [],
    data: [{ id: 'data', path: '/mnt/data', content: ['backup'], sizeMiB: mib(DATA_DISK) }],
    nas: [{ ...shared, id: 'nas', type: 'nfs' }],
    pbs: [{ ...shared, id: 'pbs', type: 'pbs' }],
  }[backupsOn];
  const ofKind = (wanted: Guest['kind']): object[] =>
    layout.guests
      .filter(({ kind }) => kind === wanted)
      .map(({ vmid, name, node, disk, used, memory }) => ({
        vmid,
        name,
        node,
        storage: pool.id,
        diskMiB: mib(disk),
        usedMiB: mib(used),
        memoryMiB: mib(memory),
        serves: [`http 10.0.0.${vmid}:80`],
        ...(wanted === 'vm' ? { agent: true } : {}),
      }));
  return {
    nodes: nodes.map(({ name, memory }) => ({ name, memoryMiB: mib(memory) })),
    outside: ['10.0.0.1:0', '10.0.0.9:0', '10.0.0.9:2049', '10.0.0.9:8007'],
    // A backup writes 500 MB/s.
    throughputMiB: 830,
    storages: [
      ...(isZfs
        ? [
            { ...local, within: pool.id },
            { ...pool, type: 'zfspool', sparse: true, sizeMiBOn: sizes((node) => node.system + node.pool) },
          ]
        : [
            { ...local, sizeMiBOn: sizes(({ system }) => system) },
            { ...pool, type: 'lvmthin', sizeMiBOn: sizes((node) => node.pool) },
          ]),
      ...further,
    ],
    containers: ofKind('ct'),
    vms: ofKind('vm'),
    jobs: jobKeeps === null ? [] : [{ id: 'nightly', storage: backupsOn, prune: { 'keep-last': jobKeeps } }],
    backups: [],
  };
}
