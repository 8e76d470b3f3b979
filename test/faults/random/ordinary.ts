/**
 * Events of ordinary weeks in a small cluster that are no reason for a failover: services restart and flap, containers reboot,
 * a switch or a spanning tree cuts a node off, packets are lost, the runner is busy or cut off itself, backups stop their
 * containers. No container has a standby, which would wait only 20 seconds for a node that does not respond. The events are sentences of
 * scenarios (harness/steps.ts).
 */

import * as fc from 'fast-check';
import type { Operation } from '../../../lib/model/operation.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const NODES = ['pve1', 'pve2', 'pve3'] as const;
const CONTAINERS = ['web', 'db', 'dns', 'mail'].map((name, n) => ({
  vmid: 101 + n,
  name,
  node: NODES[n % NODES.length] ?? 'pve1',
  host: `10.0.0.${101 + n}`,
}));

export interface Pace {
  /** `defaults` of the inventory. */
  readonly defaults: string;
  /** The flags of check-and-failover, which cron starts every minute. */
  readonly flags: string;
}

const QUICK = '--for 55s --every 10s';
export const PACES = {
  minute: { defaults: 'interval: 60s', flags: '' },
  quick: { defaults: 'interval: 10s', flags: QUICK },
  'quick without grace periods': {
    defaults: 'interval: 10s\n  serviceGrace: 0s\n  nodeGrace: 0s',
    flags: QUICK,
  },
} as const satisfies Record<string, Pace>;

function inventoryOf(defaults: string): string {
  const plug = (node: string): string =>
    `  ${node}: { fence: [{ http: { off: { url: 'http://10.0.0.8/plug/${node}/relay?turn=off' }, status: { url: 'http://10.0.0.8/plug/${node}/relay', field: ison, off: false } } }] }`;
  return `cluster: home
api:
  endpoints: ['https://10.0.0.11:8006', 'https://10.0.0.12:8006', 'https://10.0.0.13:8006']
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
${NODES.map(plug).join('\n')}
defaults:
  ${defaults}
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
containers:
${CONTAINERS.map(({ vmid, name, host }) => `  ${name}: { vmid: ${vmid}, nodes: [${NODES.join(', ')}], checks: [{ http: 'http://${host}/' }] }`).join('\n')}
`;
}

const container = fc.constantFrom(...CONTAINERS);
const node = fc.constantFrom(...NODES);
const seconds = (min: number, max: number) => fc.integer({ min, max });
/** When a trouble begins: at any second of its first minute, so that it meets whole runs at any point. */
const begins = seconds(0, 59);

/** A trouble that begins at `at` and lasts for that many seconds. */
const spell = (at: number, lasts: number, begin: string, end: string): string[] => [
  `in ${at}s: ${begin}`,
  `in ${at + lasts}s: ${end}`,
];

const TROUBLES: Readonly<Record<string, fc.Arbitrary<string[]>>> = {
  'a service restarts': fc
    .tuple(begins, seconds(2, 100), container)
    .map(([at, lasts, { name }]) => spell(at, lasts, `break ${name}`, `fix ${name}`)),
  'a service flaps': fc
    .tuple(
      begins,
      container,
      fc.array(fc.tuple(seconds(2, 30), seconds(5, 40)), { minLength: 3, maxLength: 8 }),
    )
    .map(([at, { name }, times]) => {
      let from = at;
      return times.flatMap(([down, up]) => {
        const steps = spell(from, down, `break ${name}`, `fix ${name}`);
        from += down + up;
        return steps;
      });
    }),
  'a container reboots': fc
    .tuple(begins, seconds(3, 60), container)
    // ProxWarden may have started it by then.
    .map(([at, lasts, { vmid, name }]) => spell(at, lasts, `crash ${vmid}`, `start of ${name} by hand`)),
  'a switch or a spanning tree cuts a node off': fc
    .tuple(begins, seconds(2, 50), node)
    .map(([at, lasts, n]) => spell(at, lasts, `cut ${n}`, `mend ${n}`)),
  'an operator reboots a node': node.map((n) => [`reboot ${n}`]),
  'the runner is cut off': fc
    .tuple(begins, seconds(2, 240))
    .map(([at, lasts]) => spell(at, lasts, 'runner cut', 'runner mended')),
  'packets are lost': fc
    .array(fc.tuple(seconds(0, 240), seconds(1, 9), container), { minLength: 10, maxLength: 60 })
    .map((lost) =>
      lost.flatMap(([at, lasts, { host }]) => spell(at, lasts, `at ${host}:80 nothing`, `at ${host}:80 lab`)),
    ),
  'the runner or the API is busy': fc
    .tuple(seconds(3, 40), seconds(1, 6))
    .map(([times, wait]) => [`${times} times /GET/ waits ${wait}s`]),
  'answers of the API are lost': seconds(3, 40).map((times) => [`${times} times /GET/ answers nothing`]),
  'the NAS sleeps, or is slow': fc
    .tuple(seconds(3, 40), seconds(5, 40))
    .map(([times, wait]) => [
      `${times} times /storage.nas/ waits ${wait}s`,
      '/storage.nas/ need not fire: only a decision lists the backups',
    ]),
  'the NAS is full, or away': fc
    .tuple(begins, seconds(10, 240), fc.constantFrom(['fill nas', 'drain nas'], ['unmount nas', 'mount nas']))
    .map(([at, lasts, [begin = '', end = '']]) => spell(at, lasts, begin, end)),
  'the runner has lost its clock': fc
    .tuple(seconds(1, 72), fc.constantFrom('+', '-'))
    .map(([hours, way]) => [`clock ${way}${hours}h`]),
  'a service restarts, and with it those that need it': fc
    .tuple(begins, seconds(2, 90))
    .map(([at, lasts]) =>
      ['db', 'web', 'mail'].flatMap((name) => spell(at, lasts, `break ${name}`, `fix ${name}`)),
    ),
  'a backup stops a container': container.map(({ vmid, node: on }) => [
    `api POST /nodes/${on}/vzdump vmid=${vmid} storage=nas mode=stop`,
  ]),
};

/** An operator makes a typo in the inventory, which stays there until the minutes of another trouble are over. */
const typo = fc
  .tuple(container, fc.oneof(...Object.values(TROUBLES)))
  .map(([{ name }, steps]) => [`typo in ${name}`, ...steps]);

/** Eight troubles, each with the minutes after it. */
export const ordinaryStory: fc.Arbitrary<string[][]> = fc.array(fc.oneof(...Object.values(TROUBLES), typo), {
  minLength: 8,
  maxLength: 8,
  size: 'max',
});

const MINUTES = 7;

/** `nas`: the settings of the NAS. */
function stageOf(inventory: string, nas: { readonly pruneBackups?: string } = {}): Stage {
  return new Stage(
    WorldFile.parse({
      storages: [
        { id: 'local', content: ['rootdir', 'images'] },
        { id: 'nas', content: ['backup'], shared: true, ...nas },
      ],
      containers: CONTAINERS.map(({ host, ...one }) => ({
        ...one,
        diskMiB: 5120,
        serves: [`http ${host}:80`],
      })),
      backups: CONTAINERS.map(({ vmid }) => ({ vmid, age: '4h' })),
    }),
    { inventory },
  );
}

/** Plays the troubles at a pace. Returns the failovers that were begun, none of which was justified. */
export async function playOrdinary(troubles: readonly string[][], pace: Pace): Promise<string[]> {
  const inventory = inventoryOf(pace.defaults);
  const stage = stageOf(inventory);
  try {
    await carryOut(stage, `cron 2 ${pace.flags}`.trim());
    for (const steps of troubles) {
      for (const step of steps) await play(stage, step, inventory);
      await carryOut(stage, `cron ${MINUTES} ${pace.flags}`.trim());
      await carryOut(stage, 'no faults');
      stage.inventory(inventory);
    }
    return openOperations(stage.stateOf('a'), { clock: stage.clock })
      .list()
      .operations.filter((op: Operation) => op.kind === 'failover')
      .map(({ container: name, reason }) => `${name}: ${reason}`);
  } finally {
    stage.close();
  }
}

/** Nights on which a node fails, with the steps for the conditions at that time. `typo in NAME`: a typo in the inventory. */
export const NIGHTS: Readonly<Record<string, readonly string[]>> = {
  'a NAS that keeps one backup': [],
  'a NAS that needs 20 s for a list': ['500 times /GET .*storage.nas.content/ waits 20s'],
  'a host clock that is three days behind': ['clock -72h'],
  'a host clock that is three days ahead': ['clock +72h'],
  'a typo in the entry of another guest': ['typo in mail'],
  'a typo in the entry of the affected guest': ['typo in db'],
};

/** On such a night the node of `db` fails. Returns `runs` if `db` runs again after a quarter of an hour, otherwise the end of the log. */
export async function playDeath(night: readonly string[], { defaults, flags }: Pace): Promise<string> {
  const inventory = inventoryOf(defaults);
  const stage = stageOf(inventory, { pruneBackups: 'keep-last=1' });
  try {
    await carryOut(stage, `cron 2 ${flags}`.trim());
    for (const step of night) await play(stage, step, inventory);
    await carryOut(stage, `cron ${flags}`.trim());
    await carryOut(stage, 'kill pve2');
    await carryOut(stage, `cron 15 ${flags}`.trim());
    const runs = stage.labs.running().some(({ hostname }) => hostname === 'db');
    return runs ? 'runs' : stage.log.recent();
  } finally {
    stage.close();
  }
}

async function play(stage: Stage, step: string, inventory: string): Promise<void> {
  const [, name] = /^typo in (\w+)$/.exec(step) ?? [];
  if (name === undefined) await carryOut(stage, step);
  else stage.inventory(inventory.replace(`${name}: { vmid`, `${name}: { vmdi`));
}
