/** world.yaml: the lab's WorldSpec without the values that are the same in most scenarios. */

import * as z from 'zod';
import { macOf } from '../../../lib/lab/build.ts';
import type { ContainerSpec, StorageSpec, TokenSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { DRILL_POOL, privilegesOf } from '../../../lib/model/cluster/roles.ts';
import { parseDuration } from '../../../lib/util/units.ts';
import { password, tokenSecret } from '../../secrets.ts';

/** No scenario may ever show this secret or leave it in a file. */
export const SECRET = tokenSecret();
const TOKEN_ID = 'proxwarden@pve!ha';
export const TOKEN = `${TOKEN_ID}=${SECRET}`;
/** An operator's token with all privileges. */
const ADMIN = { id: 'admin@pve!gui', secret: tokenSecret(1) };
export const ADMIN_TOKEN = `${ADMIN.id}=${ADMIN.secret}`;
const ROOT = { id: 'root@pam', password: password('root'), privileges: { '/': ['*'] } };

const ALL_MEMORY_MIB = 8192;

/** `http 10.0.0.101:80` */
const Service = z
  .string()
  .regex(/^(tcp|http|dns) [\d.]+:\d+( after \d+\w+)?$/)
  .transform((text) => {
    const [kind = '', host = '', port = '', , after] = text.split(/[ :]/);
    return {
      kind: z.enum(['tcp', 'http', 'dns']).parse(kind),
      host,
      port: Number(port),
      ...(after === undefined ? {} : { startSeconds: parseDuration(after) / 1000 }),
    };
  });

const Node = z.union([
  z.string().transform((name) => ({ name, memoryMiB: ALL_MEMORY_MIB })),
  z.strictObject({
    name: z.string(),
    memoryMiB: z.number().default(ALL_MEMORY_MIB),
    version: z.string().optional(),
    packages: z.string().optional(),
    excludePath: z.string().optional(),
    tmpdir: z.string().optional(),
    hook: z.strictObject({ script: z.string(), failsIn: z.string().optional() }).optional(),
    secondIp: z.ipv4().optional(),
    onbootDelay: z.number().optional(),
    votes: z.number().optional(),
    qemu: z.string().optional(),
    flags: z.string().optional(),
    bridges: z.array(z.strictObject({ name: z.string(), ports: z.string().exactOptional() })).optional(),
    cpus: z.number().optional(),
    kvm: z.boolean().optional(),
    swapMiB: z.number().optional(),
    paths: z.array(z.string()).optional(),
    shares: z.record(z.string(), z.string()).optional(),
    pci: z.array(z.strictObject({ id: z.string(), class: z.string(), name: z.string() })).optional(),
  }),
]);

const Container = z.strictObject({
  vmid: z.number(),
  name: z.string(),
  node: z.string(),
  running: z.boolean().default(true),
  onboot: z.boolean().default(true),
  memoryMiB: z.number().default(512),
  diskMiB: z.number().default(100),
  usedMiB: z.number().optional(),
  storage: z.string().default('local'),
  tags: z.array(z.string()).default([]),
  description: z.string().default(''),
  template: z.boolean().default(false),
  shutdownSeconds: z.number().default(3),
  serves: z.array(Service).default([]),
  config: z.record(z.string(), z.string()).default({}),
  raw: z.array(z.string()).optional(),
  pool: z.string().optional(),
  /** Roles by user. */
  acl: z.record(z.string(), z.string()).default({}),
  firewall: z.string().optional(),
});

/** A virtual machine has the same entries, and a system that may be slow or ignore orders. */
const Vm = Container.extend({
  agent: z.union([z.boolean(), z.literal('silent')]).default(false),
  bootSeconds: z.number().default(0),
  ignoresPowerButton: z.boolean().default(false),
});

const Backup = z.strictObject({
  vmid: z.number(),
  storage: z.string().default('nas'),
  age: z.string().transform(parseDuration),
  /** A series: `age` is that of the newest. */
  count: z.number().default(1),
  every: z.string().default('5m').transform(parseDuration),
  notes: z.string().default(''),
  truncated: z.boolean().default(false),
  protected: z.boolean().default(false),
  unfinished: z.boolean().default(false),
  verification: z.enum(['ok', 'failed']).optional(),
  encrypted: z.string().optional(),
  foreign: z.strictObject({ hostname: z.string(), mac: z.string() }).optional(),
});

const Job = z.strictObject({
  node: z.string().optional(),
  id: z.string(),
  storage: z.string().default('nas'),
  schedule: z.string().default('21:00'),
  /** Default: all guests, except those in `exclude`. */
  vmids: z.array(z.number()).optional(),
  exclude: z.array(z.number()).optional(),
  prune: z.record(z.string(), z.number()).optional(),
  options: z.record(z.string(), z.string()).optional(),
});

const Storage = z.strictObject({
  id: z.string(),
  type: z.string().default('dir'),
  pruneBackups: z.string().default('keep-all=1'),
  maxProtected: z.number().optional(),
  encryptionKey: z.string().optional(),
  content: z.array(z.string()),
  shared: z.boolean().default(false),
  separate: z.boolean().optional(),
  unmarked: z.boolean().optional(),
  unmountedOn: z.array(z.string()).optional(),
  sizeMiBOn: z.record(z.string(), z.number()).optional(),
  otherMiB: z.number().optional(),
  within: z.string().optional(),
  foreignOwner: z.boolean().optional(),
  lacksAcls: z.boolean().optional(),
  /** Below the path of another storage, both share one file system. */
  path: z.string().optional(),
  nodes: z.array(z.string()).optional(),
  export: z.string().optional(),
  /** The address of its server. If a guest or a node has it, the storage fails with that. */
  server: z.string().optional(),
  sizeMiB: z.number().default(102_400),
  sparse: z.boolean().optional(),
});

const STORAGE = { type: 'dir', pruneBackups: 'keep-all=1', sizeMiB: 102_400 };

/** The token's privileges on `/`. Its other privileges are those that the manual recommends. */
const RootRights = z.array(z.string()).default(['Sys.Audit', 'Sys.Console']);

const Cluster = z.strictObject({
  cluster: z.string().nullable().default('home'),
  /** 8 for scenarios about 8.4. */
  pve: z.union([z.literal(8), z.literal(9)]).optional(),
  version: z.string().optional(),
  policies: z.record(z.string(), z.record(z.string(), z.number())).optional(),
  nodes: z.array(Node).default([1, 2, 3].map((n) => ({ name: `pve${n}`, memoryMiB: ALL_MEMORY_MIB }))),
  storages: z.array(Storage).default([
    { ...STORAGE, id: 'local', content: ['rootdir', 'images'], shared: false },
    { ...STORAGE, id: 'nas', content: ['backup'], shared: true },
  ]),
  containers: z.array(Container).default([]),
  vms: z.array(Vm).default([]),
  /** Resource mappings. One that a VM names, and that is not listed here, exists on all nodes. */
  mappings: z
    .array(
      z.strictObject({
        kind: z.enum(['pci', 'usb', 'dir']),
        id: z.string(),
        nodes: z.array(z.string()),
        path: z.string().optional(),
      }),
    )
    .default([]),
  /** Adds this many copies of the first container, with the names `name-1` … and the next vmids and addresses. For fleets. */
  clones: z.number().default(0),
  backups: z.array(Backup).default([]),
  /** Proxmox's own backup jobs, with the guests that they name. */
  jobs: z.array(Job).default([]),
  /** Whether the jobs run. `quiet`: the log does not show their backups. */
  scheduler: z.union([z.boolean(), z.literal('quiet')]).default(false),
  /** Guests with a replication job to the first other node. */
  replicated: z.array(z.number()).default([]),
  rights: RootRights,
  /** Whether root can log in, with `password('root')`, as `init` does. */
  rootLogin: z.boolean().default(false),
  /** Further privileges on `/vms`. */
  guestRights: z.array(z.string()).default([]),
  /** Whether test copies are allowed (`drill`): their pool exists, and the token has its role on it. */
  drills: z.boolean().default(false),
  throughputMiB: z.number().default(50),
  startSeconds: z.number().optional(),
  /** A QDevice, or its address, and corosync's `two_node: 1`. */
  qdevice: z.union([z.boolean(), z.ipv4()]).default(false),
  twoNode: z.boolean().default(false),
  tagAccess: z
    .strictObject({
      registered: z.array(z.string()).default([]),
      allow: z.enum(['free', 'existing', 'list', 'none']).default('free'),
      list: z.array(z.string()).default([]),
    })
    .default({ registered: [], allow: 'free', list: [] }),
  zone: z.string().optional(),
  memoryUse: z.number().default(1),
  cacheMiB: z.number().default(0),
});
export type ClusterFile = z.infer<typeof Cluster>;

export const WorldFile = Cluster.extend({
  /** The guest that is the only way to the internet: a firewall such as OPNsense. */
  router: z.string().optional(),
  /** The address of the name server of the runner and the nodes, and the names that it resolves. */
  nameServer: z.string().optional(),
  names: z.record(z.string(), z.string()).default({}),
  /** The guest in which ProxWarden runs. */
  runnerIn: z.string().optional(),
  /** Addresses outside of the cluster that respond: canaries. */
  outside: z.array(z.string()).default(['10.0.0.1:53', '10.0.0.9:8007']),
  /**
   * A runner with the name of a node runs on that node. Its state is in /etc/pve/proxwarden in a cluster, and on the node's
   * own disk if the node is stand-alone.
   */
  onNodes: z.boolean().default(false),
  /** The file system of the runners' other state directories, with its options: `nfs4 rw,nocto`. */
  stateFs: z.string().default('ext4 rw'),
  /** The address of the runner's machine. */
  runnerAt: z.string().default('10.0.0.5'),
  /** Nodes with a second power supply, which has its own plug: `pve1-b`. */
  twoSupplies: z.array(z.string()).default([]),
  /** Further clusters and stand-alone nodes, by their names in the log. No two nodes have the same name. */
  others: z.record(z.string(), Cluster).default({}),
});
export type WorldFile = z.infer<typeof WorldFile>;

/**
 * The address of a node: pve1 has 10.0.0.11, pve2 has 10.0.0.12 … in the order of the file. Nodes of the n-th other cluster
 * have 10.0.n.11 …
 */
export function ipOfNode(index: number, net = 0): string {
  return `10.0.${net}.${11 + index}`;
}

/** `net`: 0 is the first cluster, the others count from 1. */
export function worldOf(file: ClusterFile & Pick<WorldFile, 'nameServer'>, net = 0): WorldSpec {
  const storages: StorageSpec[] = file.storages.map(
    ({ nodes, maxProtected, encryptionKey, export: name, server, ...one }) => ({
      ...one,
      ...(name === undefined ? {} : { export: name }),
      ...(server === undefined ? {} : { server }),
      path: one.path ?? (one.shared ? `/mnt/pve/${one.id}` : `/var/lib/${one.id}`),
      ...(nodes === undefined ? {} : { nodes }),
      ...(maxProtected === undefined ? {} : { maxProtected }),
      ...(encryptionKey === undefined ? {} : { encryptionKey }),
    }),
  );
  return {
    cluster: file.cluster,
    ...(file.pve === undefined ? {} : { pve: file.pve }),
    ...(file.version === undefined ? {} : { version: file.version }),
    nodes: file.nodes.map((node, index) => {
      const version = 'version' in node ? node.version : undefined;
      const excludePath = 'excludePath' in node ? node.excludePath : undefined;
      const { name, memoryMiB } = node;
      const qemu = 'qemu' in node ? node.qemu : undefined;
      const flags = 'flags' in node ? node.flags : undefined;
      return {
        name,
        memoryMiB,
        ip: ipOfNode(index, net),
        ...(version === undefined ? {} : { version }),
        ...('secondIp' in node ? { secondIp: node.secondIp } : {}),
        ...(excludePath === undefined ? {} : { excludePath }),
        ...('tmpdir' in node && node.tmpdir !== undefined ? { tmpdir: node.tmpdir } : {}),
        ...('hook' in node && node.hook !== undefined ? { hook: node.hook } : {}),
        ...('votes' in node && node.votes !== undefined ? { votes: node.votes } : {}),
        ...('onbootDelay' in node && node.onbootDelay !== undefined ? { onbootDelay: node.onbootDelay } : {}),
        ...(qemu === undefined ? {} : { qemu }),
        ...(flags === undefined ? {} : { flags }),
        ...('bridges' in node && node.bridges !== undefined ? { bridges: node.bridges } : {}),
        packages: 'packages' in node ? node.packages : undefined,
        cpus: 'cpus' in node ? node.cpus : undefined,
        kvm: 'kvm' in node ? node.kvm : undefined,
        swapMiB: 'swapMiB' in node ? node.swapMiB : undefined,
        paths: 'paths' in node ? node.paths : undefined,
        shares: 'shares' in node ? node.shares : undefined,
        pci: 'pci' in node ? node.pci : undefined,
      };
    }),
    storages,
    containers: fleet(file).map((one) => guest(one, net)),
    vms: file.vms.map((one) => guest(one, net)),
    mappings: file.mappings,
    backups: file.backups.flatMap(({ age, count, every, verification, encrypted, foreign, ...one }) =>
      Array.from({ length: count }, (_, n) => ({
        ...one,
        ageSeconds: (age + n * every) / 1000,
        ...(verification === undefined ? {} : { verification }),
        ...(encrypted === undefined ? {} : { encrypted }),
        ...(foreign === undefined ? {} : { foreign }),
      })),
    ),
    // The same objects and no copies, since steps change them.
    jobs: file.jobs,
    scheduler: file.scheduler,
    nameServer: file.nameServer,
    replicated: file.replicated,
    replicas: file.replicated,
    pools: file.drills ? [DRILL_POOL] : [],
    tokens: [
      { id: TOKEN_ID, secret: SECRET, privileges: privileges(file, storages) },
      { ...ADMIN, privileges: { '/': ['*'] } },
    ],
    ...(file.rootLogin ? { users: [ROOT] } : {}),
    throughputMiB: file.throughputMiB,
    ...(file.startSeconds === undefined ? {} : { startSeconds: file.startSeconds }),
    ...(file.qdevice === false
      ? {}
      : { qdevice: { host: file.qdevice === true ? '10.0.0.9' : file.qdevice } }),
    ...(file.twoNode ? { twoNode: true } : {}),
    tagAccess: file.tagAccess,
    policies: file.policies,
    ...(file.zone === undefined ? {} : { zone: file.zone }),
    memoryUse: file.memoryUse,
    cacheMiB: file.cacheMiB,
  };
}

function guest<One extends z.infer<typeof Container>>(
  { name, serves, pool, firewall, ...one }: One,
  net: number,
): Omit<One, 'name' | 'serves' | 'pool' | 'firewall'> & ContainerSpec {
  return {
    ...one,
    ...(pool === undefined ? {} : { pool }),
    ...(firewall === undefined ? {} : { firewall }),
    hostname: name,
    // No two clusters have the same MAC addresses.
    ...(net === 0 ? {} : { mac: macOf(net * 1_000_000 + one.vmid) }),
    ip: `${serves[0]?.host ?? `10.0.1.${one.vmid % 250}`}/24`,
    services: serves,
  };
}

function fleet(file: ClusterFile): ClusterFile['containers'] {
  const [first] = file.containers;
  if (first === undefined || file.clones === 0) return file.containers;
  const clones = Array.from({ length: file.clones }, (_, n) => ({
    ...first,
    vmid: first.vmid + n + 1,
    name: `${first.name}-${n + 1}`,
    serves: first.serves.map((s) => ({
      ...s,
      host: s.host.replace(/\d+$/, (d) => String(Number(d) + n + 1)),
    })),
  }));
  return [...file.containers, ...clones];
}

/** Whether `init` would grant privileges on `local`: it holds guests, or the backups have no shared storage. */
function usesLocal({ storages, containers, vms }: ClusterFile): boolean {
  const isForGuests = ({ content }: (typeof storages)[number]): boolean =>
    content.includes('rootdir') || content.includes('images');
  return (
    storages.some((storage) => storage.id === 'local' && isForGuests(storage)) ||
    [...containers, ...vms].some(({ storage }) => storage === 'local') ||
    !storages.some(({ shared, content }) => shared && content.includes('backup'))
  );
}

function privileges(file: ClusterFile, storages: readonly StorageSpec[]): TokenSpec['privileges'] {
  const { rights, guestRights, drills, vms, pve } = file;
  return {
    '/': rights,
    '/vms': [
      ...privilegesOf('ProxWarden'),
      ...(vms.length === 0 ? [] : privilegesOf('ProxWardenVm', pve === 8)),
      ...guestRights,
    ],
    ...Object.fromEntries(
      storages
        .filter(({ id }) => id !== 'local' || usesLocal(file))
        .map(({ id }) => [`/storage/${id}`, ['Datastore.Audit', 'Datastore.AllocateSpace']]),
    ),
    '/sdn/zones/localnetwork': ['SDN.Use'],
    ...(vms.length === 0 ? {} : { '/mapping': ['Mapping.Use'] }),
    ...(drills
      ? {
          [`/pool/${DRILL_POOL}`]:
            vms.length === 0
              ? ['VM.Config.Network', 'VM.Config.Disk']
              : privilegesOf('ProxWardenDrill', pve === 8),
        }
      : {}),
  };
}
