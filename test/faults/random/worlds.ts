/** Random worlds: a cluster with its containers and backups, and an inventory with the rules for them. */

import * as fc from 'fast-check';
import { stringify } from 'yaml';
import { WorldFile } from '../../support/harness/world.ts';

/** A container's state at the start. */
export interface RandomContainer {
  readonly vmid: number;
  readonly name: string;
  readonly node: string;
  readonly host: string;
}

export interface RandomWorld {
  readonly world: WorldFile;
  /** The YAML of its only file. */
  readonly inventory: string;
  readonly nodes: readonly string[];
  readonly containers: readonly RandomContainer[];
  /** Steps before the story: the fences are tested, and the first run creates standbys. */
  readonly prepared: readonly string[];
  /** The nodes are a pair, so a fenced one is powered on with `fence on`. */
  readonly isPair?: boolean;
  /** ProxWarden runs on both nodes. These guests keep `onboot=1`, and accept the risk. */
  readonly mutual?: { readonly eager: readonly string[] };
  /** The owner acts in Proxmox VE, and at the end settles every alert and moves every guest home. */
  readonly hasOwner?: boolean;
}

export const NAMES = ['web', 'db', 'dns', 'mail'] as const;
export const NODES = ['pve1', 'pve2', 'pve3', 'pve4'] as const;

type Fence = 'plug' | 'plug-and-word' | 'word' | 'none';

interface Draw {
  readonly nodes: number;
  readonly homes: readonly number[];
  readonly onboot: boolean;
  readonly guardRight: boolean;
  readonly fence: Fence;
  readonly backupAges: readonly number[];
  readonly truncated: boolean;
  readonly proof: 'stopped' | 'fenced';
  readonly threshold: number;
  readonly restart: 0 | 1;
  readonly attempts: number;
  readonly perRun: number;
  readonly storageMiB: number;
  readonly identity: 'new-vmid' | 'same-vmid';
  readonly autostart: 'pve' | 'proxwarden';
  /** Of two nodes, one may continue alone. */
  readonly alone: boolean;
  readonly tried: boolean;
  /** Services are checked every ten seconds, with grace periods. */
  readonly quick: boolean;
  /** The last node keeps stopped copies. */
  readonly standby: boolean;
  /** ProxWarden is root on the nodes, so it also removes the locks that interrupted backups leave. */
  readonly shell: boolean;
  /** The result that an automatic test needs; null: no automatic tests. */
  readonly drill: 'answers' | 'starts' | null;
  /** The virtual machines among the guests; null: this one is a container. */
  readonly machines: readonly (Machine | null)[];
  /** A job backs up the originals, or all guests, to a backup server every five minutes. */
  readonly frequent?: 'originals' | 'all' | null;
}

/** The state of its guest agent, and whether its system obeys the power button. */
interface Machine {
  readonly agent: boolean | 'silent';
  readonly ignoresPowerButton: boolean;
}

const draws: { [Key in Exclude<keyof Draw, 'frequent'>]: fc.Arbitrary<Draw[Key]> } = {
  nodes: fc.constantFrom(3, 3, 3, 4, 2),
  homes: fc.array(fc.nat(3), { minLength: 1, maxLength: NAMES.length }),
  onboot: fc.boolean(),
  // Without this privilege, ProxWarden cannot prevent a failed node's guest from starting later. Most worlds have it.
  guardRight: fc.constantFrom(true, true, true, false),
  fence: fc.constantFrom<Fence>('plug', 'plug', 'plug-and-word', 'word', 'none'),
  // In hours.
  backupAges: fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 0, maxLength: 3 }),
  truncated: fc.constantFrom(false, false, false, true),
  proof: fc.constantFrom<Draw['proof']>('stopped', 'stopped', 'fenced'),
  threshold: fc.integer({ min: 1, max: 3 }),
  restart: fc.constantFrom<0 | 1>(1, 0),
  attempts: fc.integer({ min: 1, max: 3 }),
  perRun: fc.integer({ min: 1, max: 3 }),
  storageMiB: fc.constantFrom(102_400, 102_400, 1_000),
  identity: fc.constantFrom<Draw['identity']>('new-vmid', 'new-vmid', 'same-vmid'),
  autostart: fc.constantFrom<Draw['autostart']>('pve', 'pve', 'proxwarden'),
  alone: fc.constantFrom(true, true, false),
  tried: fc.constantFrom(true, true, false),
  quick: fc.constantFrom(false, false, true),
  standby: fc.constantFrom(true, true, true, false),
  shell: fc.constantFrom(false, true),
  drill: fc.constantFrom('answers', 'starts', null),
  machines: fc.array(
    fc.option(
      fc.record({
        agent: fc.constantFrom<Machine['agent']>(true, true, false, 'silent'),
        ignoresPowerButton: fc.constantFrom(false, false, false, true),
      }),
      // About every second guest is a container.
      { freq: 2 },
    ),
    { minLength: NAMES.length, maxLength: NAMES.length },
  ),
};

/** The inventory accepts no risk, so two copies never run, whatever happens. */
export const randomWorld: fc.Arbitrary<RandomWorld> = fc.record(draws).map(build);

/** The same worlds, two thirds of them with a five-minute job. */
export const randomWorldWithJob: fc.Arbitrary<RandomWorld> = fc
  .record({ ...draws, frequent: fc.constantFrom(null, 'originals', 'all') })
  .map(build);

function build(drawn: Draw): RandomWorld {
  const nodes = NODES.slice(0, drawn.nodes);
  // Containers whose home has the standbys get none, so no container lives there.
  const homes = hasStandbys(drawn) ? nodes.slice(0, -1) : nodes;
  const containers = drawn.homes.map((home, index) => ({
    vmid: 101 + index,
    name: NAMES[index] ?? 'more',
    node: homes[home % homes.length] ?? 'pve1',
    host: `10.0.0.${101 + index}`,
  }));
  const guests = containers.map(({ vmid, name, node, host }, index) => ({
    guest: { vmid, name, node, onboot: drawn.onboot, serves: [`http ${host}:80`] },
    machine: drawn.machines[index] ?? null,
  }));
  const world = WorldFile.parse({
    nodes: nodes.map((name) => ({ name, memoryMiB: 8192 })),
    storages: [
      { id: 'local', content: ['rootdir', 'images'], sizeMiB: drawn.storageMiB },
      { id: 'nas', type: drawn.frequent == null ? 'dir' : 'pbs', content: ['backup'], shared: true },
    ],
    containers: guests.flatMap(({ guest, machine }) => (machine === null ? [guest] : [])),
    vms: guests.flatMap(({ guest, machine }) =>
      machine === null ? [] : [{ ...guest, ...machine, bootSeconds: 20 }],
    ),
    backups: containers.flatMap(({ vmid }) =>
      drawn.backupAges.map((age, index) => ({
        vmid,
        age: `${age}h`,
        truncated: drawn.truncated && index === 0,
      })),
    ),
    ...frequentJob(drawn, containers),
    drills: true,
    rights: ['Sys.Audit', ...(drawn.guardRight ? ['Sys.Console'] : [])],
  });
  const isTried = isAlone(drawn) && drawn.tried && drawn.fence.startsWith('plug');
  const tries = (node: string): string[] => [
    `run fence off ${node} --yes ${node}`,
    'wait 1m',
    `plug ${node} on`,
    'wait 2m',
    'cron',
  ];
  return {
    world,
    inventory: stringify(inventoryOf(drawn, { nodes, containers })),
    nodes,
    containers,
    prepared: [...(isTried ? nodes.flatMap(tries) : []), ...(hasStandbys(drawn) ? ['wait 1m'] : [])],
  };
}

function frequentJob({ frequent }: Draw, containers: readonly RandomContainer[]): Record<string, unknown> {
  if (frequent == null) return {};
  const job = {
    id: 'frequent',
    schedule: '*/5',
    prune: { 'keep-last': 3, 'keep-hourly': 2 },
    ...(frequent === 'all' ? {} : { vmids: containers.map(({ vmid }) => vmid) }),
  };
  return { jobs: [job], scheduler: true };
}

function hasStandbys({ standby, identity }: Draw): boolean {
  return standby && identity === 'new-vmid';
}

function isAlone({ alone, nodes }: Draw): boolean {
  return alone && nodes === 2;
}

function inventoryOf(
  drawn: Draw,
  { nodes, containers }: Pick<RandomWorld, 'nodes' | 'containers'>,
): Record<string, unknown> {
  return {
    cluster: 'home',
    api: {
      endpoints: nodes.map((_, index) => `https://10.0.0.${11 + index}:8006`),
      token: 'env:PROXWARDEN_TOKEN',
    },
    // Moving a config aside and lowering the votes need a root shell.
    ...(drawn.shell || drawn.identity === 'same-vmid' || isAlone(drawn)
      ? { shell: { ssh: { user: 'root' } } }
      : {}),
    ...(isAlone(drawn) ? { lowerVotes: 'after-fence' } : {}),
    canaries: ['tcp:10.0.0.1:53', 'tcp:10.0.0.9:8007'],
    nodes: Object.fromEntries(nodes.map((node) => [node, { fence: fenceOf(node, drawn.fence) }])),
    defaults: {
      ...(drawn.quick ? { interval: '10s' } : {}),
      failureThreshold: drawn.threshold,
      ...(hasStandbys(drawn) ? { standby: { node: nodes.at(-1) } } : {}),
      ...(drawn.drill === null ? {} : { drill: { every: '1d', expect: drawn.drill } }),
      backup: { storage: 'nas' },
      failover: {
        auto: true,
        identity: drawn.identity,
        proof: drawn.proof,
        autostart: drawn.autostart,
        restoreStorage: 'local',
        restart: drawn.restart,
        maxAttempts: drawn.attempts,
        cooldown: '10m',
      },
    },
    limits: { failoversPerRun: drawn.perRun, failoversPerHour: 6 },
    containers: Object.fromEntries(
      containers.map(({ vmid, name, host }, index) => {
        const machine = drawn.machines[index] ?? null;
        return [
          name,
          {
            vmid,
            nodes: [...nodes],
            checks: [{ http: `http://${host}/` }, ...(machine?.agent === true ? [{ agent: 'ping' }] : [])],
            // As `validate` advises.
            ...(machine === null || drawn.identity === 'new-vmid'
              ? {}
              : { failover: { identity: 'new-vmid' } }),
          },
        ];
      }),
    ),
  };
}

export function fenceOf(node: string, fence: Fence, host = '10.0.0.8'): unknown[] {
  const plug = {
    http: {
      off: { url: `http://${host}/plug/${node}/relay?turn=off` },
      on: { url: `http://${host}/plug/${node}/relay?turn=on` },
      status: { url: `http://${host}/plug/${node}/relay`, field: 'ison', off: false },
    },
  };
  return [
    ...(fence === 'plug' || fence === 'plug-and-word' ? [plug] : []),
    ...(fence === 'word' || fence === 'plug-and-word' ? ['manual'] : []),
  ];
}
