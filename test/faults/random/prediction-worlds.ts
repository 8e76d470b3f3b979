/** Random set-ups for predictions: guest configs, node hardware, storages, fences, and dependencies that are guests. */

import * as fc from 'fast-check';
import { stringify } from 'yaml';
import { WorldFile } from '../../support/harness/world.ts';
import { CONTAINER_CONFIGS, VM_CONFIGS, type GuestConfigCase } from './guest-configs.ts';
import { fenceOf, NAMES, NODES } from './worlds.ts';

export interface PredictionWorld {
  readonly world: WorldFile;
  readonly inventory: string;
  /** The node of each protected guest. */
  readonly homes: ReadonlyMap<string, string>;
  /** Steps before the first poll. */
  readonly prepared: readonly string[];
  /** The only notification target, whose URL is in the file `SECRET_FILE` of the inventory, and its node. */
  readonly ntfy: { readonly url: string; readonly node: string } | null;
  /** The storage of containers' `mp9`, and the nodes on which a copy must keep it. */
  readonly secondStorage: { readonly id: string; readonly nodes: readonly string[] };
}

/** The guest that a failover depends on has this address. */
const UTILITY = { vmid: 150, name: 'utility', host: '10.0.0.60' } as const;
const SECOND_STORAGE = 'tank';
/** Stands for the path of a file with a secret URL. */
export const SECRET_FILE = '/SECRET_FILE';
const DEPENDENCIES = [
  'backup server',
  'backup server on a node',
  'fence',
  'name server',
  'qdevice',
  'host',
  'ntfy',
] as const;

/** Draws `usual` about `weight` times as often as each of the others. */
function mostly<T>(weight: number, usual: T, ...others: T[]): fc.Arbitrary<T> {
  return fc.constantFrom(...Array.from({ length: weight }, () => usual), ...others);
}

const nodeDraw = fc.record({
  cpus: mostly(2, 8, 2),
  memoryMiB: mostly(2, 32_768, 4096),
  swapMiB: mostly(2, 0, 8192),
  hasMappings: mostly(2, true, false),
  storageType: mostly(2, 'dir', 'lvmthin', 'lvm', 'zfspool'),
  storageMiB: mostly(5, 102_400, 1500),
  hasSecondStorage: mostly(2, true, false),
  excludesPaths: mostly(9, false, true),
  losesTar: mostly(3, false, true),
  fence: mostly<Parameters<typeof fenceOf>[1]>(10, 'plug', 'plug-and-word', 'plug-and-word', 'word', 'none'),
});

const guestDraw = fc.record({
  isVm: fc.boolean(),
  home: mostly(2, 0, 1),
  configs: fc.array(fc.nat(), { maxLength: 2 }),
  acceptsLoss: mostly(3, true, false),
  /** In hours; null: it has no backup. */
  backupAge: mostly<number | null>(12, 4, 40, null),
  diskMiB: mostly(3, 100, 1000),
  hasSecondVolume: mostly(2, false, true),
  hasOneTarget: mostly(2, false, true),
  auto: mostly(7, true, false),
  hasStandby: mostly(5, false, true),
});

/** One obstacle is enough to keep a guest down, so each is rare. Otherwise few promises would be tested. */
const worldDraw = fc.record({
  size: mostly(6, 'three nodes', 'two nodes and a QDevice', 'two nodes and a QDevice', 'two nodes'),
  nodes: fc.array(nodeDraw, { minLength: 3, maxLength: 3 }),
  guests: fc.array(guestDraw, { minLength: 2, maxLength: 3 }),
  backupType: fc.constantFrom('nfs', 'pbs'),
  hasShell: mostly(2, false, true),
  jobExcludesPaths: mostly(7, false, true),
  mayNameDisks: mostly(3, true, false),
  mayBlockAutostart: mostly(15, true, false),
  dependency: fc.oneof(
    { weight: 2, arbitrary: fc.constant(null) },
    {
      weight: 1,
      arbitrary: fc.record({
        kind: fc.constantFrom(...DEPENDENCIES),
        home: mostly(2, 0, 1),
        isProtected: fc.boolean(),
      }),
    },
  ),
});

type WorldDraw = typeof worldDraw extends fc.Arbitrary<infer T> ? T : never;

/** Without bias, since fast-check would otherwise prefer the first and the last choice of each list. */
export const predictionWorld: fc.Arbitrary<PredictionWorld> = fc.noBias(worldDraw).map(build);

interface Guest {
  readonly isVm: boolean;
  readonly spec: { readonly vmid: number; readonly name: string; readonly node: string } & Record<
    string,
    unknown
  >;
  readonly backup: { readonly age: string; readonly storage: string } | null;
  /** Its entry in the inventory; null: it is not protected. */
  readonly entry: Record<string, unknown> | null;
}

function build(draw: WorldDraw): PredictionWorld {
  const count = draw.size === 'three nodes' ? 3 : 2;
  const nodes = draw.nodes.slice(0, count).map((node, index) => ({ ...node, name: NODES[index] ?? '' }));
  const names = nodes.map(({ name }) => name);
  const guests = [
    ...draw.guests.map((guest, index) => guestOf(guest, index, names)),
    ...utilityOf(draw, names),
  ];
  const homes = guests.map(({ spec }) => spec.node);
  const vmHomes = guests.flatMap(({ isVm, spec }) => (isVm ? [spec.node] : []));
  const kind = draw.dependency?.kind;
  const mapped = nodes.flatMap(({ name, hasMappings }) =>
    hasMappings || vmHomes.includes(name) ? [name] : [],
  );
  const secondStorage = {
    id: SECOND_STORAGE,
    nodes: nodes.flatMap(({ name, hasSecondStorage }) =>
      hasSecondStorage || homes.includes(name) ? [name] : [],
    ),
  };
  const utilityNode = names[draw.dependency?.home ?? 0] ?? '';
  const world = WorldFile.parse({
    // A guest's own node has what the guest needs.
    nodes: nodes.map(({ name, cpus, memoryMiB, swapMiB, excludesPaths }) => ({
      name,
      swapMiB,
      ...(vmHomes.includes(name) ? { cpus: 8, memoryMiB: 32_768 } : { cpus, memoryMiB }),
      ...(excludesPaths ? { excludePath: '/srv' } : {}),
      secondIp: secondIpOf(name),
    })),
    storages: [
      { id: 'local', content: ['iso', 'snippets'] },
      ...nodes.map(({ name, storageType, storageMiB }) => ({
        id: storageOf(name),
        type: storageType,
        content: ['rootdir', 'images'],
        nodes: [name],
        sizeMiB: storageMiB + 1100 * homes.filter((home) => home === name).length,
      })),
      { ...secondStorage, type: 'lvmthin', content: ['rootdir', 'images'] },
      { id: 'files', type: 'nfs', content: ['backup', 'iso', 'snippets'], shared: true },
      {
        id: 'nas',
        type: draw.backupType,
        content: ['backup'],
        shared: true,
        ...(kind === 'backup server' ? { server: UTILITY.host } : {}),
        ...(kind === 'backup server on a node' ? { server: secondIpOf(utilityNode) } : {}),
      },
    ],
    mappings: [
      { kind: 'pci', id: 'gpu', nodes: mapped },
      { kind: 'usb', id: 'stick', nodes: mapped },
      { kind: 'dir', id: 'photos', nodes: mapped },
    ],
    containers: guests.flatMap(({ isVm, spec }) => (isVm ? [] : [spec])),
    vms: guests.flatMap(({ isVm, spec }) => (isVm ? [spec] : [])),
    backups: guests.flatMap(({ spec, backup }) => (backup === null ? [] : [{ vmid: spec.vmid, ...backup }])),
    rights: ['Sys.Audit', ...(draw.mayBlockAutostart ? ['Sys.Console'] : [])],
    guestRights: draw.mayNameDisks ? ['VM.Config.Disk'] : [],
    jobs: [{ id: 'nightly', vmids: guests.map(({ spec }) => spec.vmid) }],
    drills: true,
    qdevice: draw.size === 'two nodes and a QDevice' && (kind === 'qdevice' ? UTILITY.host : true),
    ...(kind === 'name server' ? { nameServer: UTILITY.host, names: { 'plugs.invalid': '10.0.0.8' } } : {}),
    ...(kind === 'host' ? { runnerIn: UTILITY.name } : {}),
  });
  const plugs = kind === 'fence' ? UTILITY.host : kind === 'name server' ? 'plugs.invalid' : undefined;
  const protectedGuests = guests.filter(({ entry }) => entry !== null);
  const inventory = stringify(
    {
      cluster: 'home',
      api: {
        endpoints: names.map((_, index) => `https://10.0.0.${11 + index}:8006`),
        token: 'env:PROXWARDEN_TOKEN',
      },
      ...(draw.hasShell ? { shell: { ssh: { user: 'root' } } } : {}),
      ...(kind === 'ntfy' ? { notify: { to: [{ ntfy: `file:${SECRET_FILE}` }] } } : {}),
      canaries: ['tcp:10.0.0.1:53', 'tcp:10.0.0.9:8007'],
      nodes: Object.fromEntries(
        nodes.map(({ name, fence }) => [name, { fence: fenceOf(name, fence, plugs) }]),
      ),
      defaults: {
        failureThreshold: 2,
        backup: { storage: 'nas' },
        failover: {
          auto: true,
          restoreStorage: storageOf('pve1'),
          restoreStorageOn: Object.fromEntries(names.map((name) => [name, storageOf(name)])),
        },
      },
      containers: Object.fromEntries(protectedGuests.map(({ spec, entry }) => [spec.name, entry])),
    },
    { aliasDuplicateObjects: false },
  );
  // The log of a backup shows how much a compressed ZFS volume contains, and the backups in a world's file have no log.
  const zfsNodes = nodes.flatMap(({ name, storageType }) => (storageType === 'zfspool' ? [name] : []));
  const prepared = guests.flatMap(({ isVm, spec, backup }) =>
    !isVm && backup !== null && zfsNodes.includes(spec.node)
      ? [`back up ${spec.vmid} on ${backup.storage}`, 'wait 1m']
      : [],
  );
  return {
    world,
    inventory,
    prepared: [
      ...prepared,
      ...(draw.jobExcludesPaths ? ['api PUT /cluster/backup/nightly exclude-path=/var/lib/docker'] : []),
      ...nodes.flatMap(({ name, losesTar }) => (losesTar ? [`kill the next tar on ${name}`] : [])),
    ],
    ntfy: kind === 'ntfy' ? { url: `http://${UTILITY.host}/alerts`, node: utilityNode } : null,
    secondStorage: draw.mayNameDisks ? secondStorage : { ...secondStorage, nodes: [] },
    homes: new Map(protectedGuests.map(({ spec }) => [spec.name, spec.node])),
  };
}

function secondIpOf(node: string): string {
  return `10.10.10.${node.slice(-1)}`;
}

function storageOf(node: string): string {
  return `disks-${node}`;
}

function guestOf(draw: WorldDraw['guests'][number], index: number, nodes: readonly string[]): Guest {
  const [vmid, node] = [101 + index, nodes[draw.home] ?? ''];
  const host = `10.0.0.${vmid}`;
  const table = draw.isVm ? VM_CONFIGS : CONTAINER_CONFIGS;
  const cases: GuestConfigCase[] = draw.configs.flatMap((n) => table[n % table.length] ?? []);
  const config = Object.fromEntries(
    cases.flatMap(({ lines }) => Object.entries(lines({ vmid, storage: storageOf(node) }))),
  );
  const volume = `${SECOND_STORAGE}:vm-${vmid}-disk-9`;
  if (draw.hasSecondVolume && draw.isVm) config['scsi9'] = `${volume},size=10M`;
  else if (draw.hasSecondVolume) config['mp9'] = `${volume},mp=/photos,backup=1,size=10M`;
  const acceptLoss = draw.acceptsLoss
    ? ['exclude-path', ...new Set(cases.flatMap(({ loss }) => loss ?? []))]
    : [];
  const others = nodes.filter((other) => other !== node);
  const targets = draw.hasOneTarget ? others.slice(-1) : others;
  return {
    isVm: draw.isVm,
    spec: {
      vmid,
      name: NAMES[index] ?? '',
      node,
      storage: storageOf(node),
      diskMiB: draw.diskMiB,
      usedMiB: draw.diskMiB / 2,
      serves: [`http ${host}:80`],
      config,
    },
    backup: draw.backupAge === null ? null : { age: `${draw.backupAge}h`, storage: 'nas' },
    entry: {
      vmid,
      nodes: targets,
      checks: [{ http: `http://${host}/` }],
      failover: { auto: draw.auto, acceptLoss },
      ...(draw.hasStandby ? { standby: { node: targets[0] } } : {}),
    },
  };
}

function utilityOf({ dependency }: WorldDraw, nodes: readonly string[]): Guest[] {
  if (dependency === null) return [];
  const { vmid, name, host } = UTILITY;
  const node = nodes[dependency.home] ?? '';
  const entry = {
    vmid,
    nodes: nodes.filter((other) => other !== node),
    backup: { storage: 'files' },
    checks: [{ tcp: `${host}:80` }],
  };
  return [
    {
      isVm: false,
      spec: { vmid, name, node, storage: storageOf(node), usedMiB: 50, serves: [`tcp ${host}:80`] },
      backup: { age: '4h', storage: 'files' },
      entry: dependency.isProtected ? entry : null,
    },
  ];
}
