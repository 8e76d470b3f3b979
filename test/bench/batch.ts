/**
 * Measures how long it takes to restore all containers of a failed node, against the best time that the limits allow. It runs on
 * the virtual clock, so ProxWarden's CPU time does not count.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { systemClock } from '../../lib/util/clock.ts';
import { openOperations } from '../../lib/state/operations.ts';
import { plain } from '../scenarios/harness/programs.ts';
import { Stage } from '../scenarios/harness/stage.ts';
import { carryOut } from '../scenarios/harness/steps.ts';
import { WorldFile } from '../scenarios/harness/world.ts';
import { ms, type Bench, type Measure } from './measure.ts';

const TARGETS = ['pve2', 'pve3', 'pve4', 'pve5'];
const STORAGES = ['nas', 'pbs'];
const PER_NODE = 2;
const PER_STORAGE = 3;
const THROUGHPUT_MIB = 50;
/** The start time of a container on a node that is busy with restores. */
const START_SECONDS = 20;
/** The limits that `init` writes. */
const INIT_LIMITS = 'failoversPerRun: 3, failoversPerHour: 6';
/** Limits that delay no failover. */
const NO_LIMITS = 'failoversPerRun: 100, failoversPerHour: 100';

interface One {
  readonly name: string;
  readonly vmid: number;
  readonly storage: string;
  /** How long its restore takes. */
  readonly seconds: number;
}

/** A small random generator that returns the same numbers in every run. */
function seeded(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return state / 0x80000000;
  };
}

function containersOf(count: number, secondsOf: (random: () => number) => number): One[] {
  const random = seeded(7);
  return Array.from({ length: count }, (_, n) => ({
    name: `app-${n + 1}`,
    vmid: 101 + n,
    storage: STORAGES[n % STORAGES.length] ?? '',
    seconds: Math.round(secondsOf(random)),
  }));
}

function worldOf(containers: readonly One[], startSeconds: number | undefined): WorldFile {
  return WorldFile.parse({
    nodes: ['pve1', ...TARGETS].map((name) => ({ name, memoryMiB: 131_072 })),
    storages: [
      { id: 'local', content: ['rootdir', 'images'], sizeMiB: 10_000_000 },
      ...STORAGES.map((id) => ({ id, content: ['backup'], shared: true, sizeMiB: 10_000_000 })),
    ],
    containers: containers.map(({ name, vmid, seconds }, n) => ({
      vmid,
      name,
      node: 'pve1',
      diskMiB: seconds * THROUGHPUT_MIB,
      serves: [`http ${hostOf(n)}:80`],
    })),
    backups: containers.map(({ vmid, storage }) => ({ vmid, storage, age: '4h' })),
    throughputMiB: THROUGHPUT_MIB,
    startSeconds,
  });
}

function hostOf(n: number): string {
  return `10.0.1.${n + 1}`;
}

function inventoryOf(containers: readonly One[], limits: string): string {
  const nodes = ['pve1', ...TARGETS];
  return [
    'cluster: home',
    'api:',
    `  endpoints: [${nodes.map((_, n) => `'https://10.0.0.${11 + n}:8006'`).join(', ')}]`,
    '  token: env:PROXWARDEN_TOKEN',
    'canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]',
    'nodes:',
    ...nodes.flatMap((node) => [
      `  ${node}:`,
      '    fence:',
      '      - http:',
      `          off: { url: 'http://10.0.0.8/plug/${node}/relay?turn=off' }`,
      `          status: { url: 'http://10.0.0.8/plug/${node}/relay', field: ison, off: false }`,
    ]),
    'defaults:',
    '  failover: { auto: true, restoreStorage: local, placement: spread }',
    `limits: { ${limits}, restoresPerNode: ${PER_NODE}, restoresPerStorage: ${PER_STORAGE} }`,
    'containers:',
    ...containers.flatMap(({ name, vmid, storage }, n) => [
      `  ${name}:`,
      `    vmid: ${vmid}`,
      `    priority: ${n + 1}`,
      `    nodes: [${TARGETS.join(', ')}]`,
      `    backup: { storage: ${storage} }`,
      `    checks: [http: 'http://${hostOf(n)}/']`,
    ]),
    '',
  ].join('\n');
}

/** The fewest seconds that any schedule within the limits can take. */
function boundOf(containers: readonly One[]): number {
  const work = (some: readonly One[]): number => some.reduce((sum, { seconds }) => sum + seconds, 0);
  return Math.max(
    ...containers.map(({ seconds }) => seconds),
    ...STORAGES.map((id) => work(containers.filter(({ storage }) => storage === id)) / PER_STORAGE),
    work(containers) / (PER_NODE * TARGETS.length),
  );
}

const Tasks = z.object({
  data: z.array(z.object({ type: z.string(), starttime: z.number(), endtime: z.number().optional() })),
});

/**
 * Returns the seconds from the first decision to the end of the last restore, and until all containers respond. Throws unless
 * each is restored once.
 */
async function makespanOf(
  containers: readonly One[],
  { limits = NO_LIMITS, startSeconds }: { readonly limits?: string; readonly startSeconds?: number } = {},
): Promise<{ readonly restored: number; readonly answers: number }> {
  const stage = new Stage(worldOf(containers, startSeconds), {
    inventory: inventoryOf(containers, limits),
    hex: (bytes) => randomBytes(bytes).toString('hex'),
  });
  stage.program = plain;
  // The scenarios already check the invariants.
  stage.lab.rules = null;
  try {
    for (const step of ['cron', 'wait 20s', 'kill pve1', 'cron 3']) await carryOut(stage, step);
    await stage.run(stage.settled());
    const log = stage.finish();
    const { operations } = openOperations(stage.stateOf('a'), { clock: systemClock }).list();
    const done = operations.filter((op) => op.kind === 'failover' && op.status === 'done');
    assert.equal(done.length, containers.length, log.slice(-3000));
    const tasks = await Promise.all(
      TARGETS.map(async (node) =>
        Tasks.parse(
          JSON.parse(
            await stage.lab.admin('GET', `/nodes/${node}/tasks`, ['typefilter=vzrestore', 'limit=1000']),
          ),
        ),
      ),
    );
    const restores = tasks.flatMap(({ data }) => data);
    assert.equal(restores.length, containers.length);
    const begun = Math.min(...done.map(({ createdAt }) => createdAt)) / 1000;
    return {
      restored: Math.max(...restores.map(({ endtime = Infinity }) => endtime)) - begun,
      answers: Math.max(...done.map(({ data }) => data.verifiedAt ?? Infinity)) / 1000 - begun,
    };
  } finally {
    stage.close();
  }
}

export const batch: Bench = async ({ quick }) => {
  const count = quick ? 10 : 100;
  const cases = [
    ['60 s each', containersOf(count, () => 60)],
    // Sizes are spread evenly over their order of magnitude. There are fewer of them, since each costs a second of CPU
    // time.
    ['20 to 200 s each', containersOf(quick ? 10 : 40, (random) => 20 * 10 ** random())],
  ] as const;
  const measures: Measure[] = [];
  for (const [what, containers] of cases) {
    const bound = boundOf(containers);
    const { restored: seconds } = await makespanOf(containers);
    measures.push({
      what: `node failure: time to restore ${containers.length} containers (${what})`,
      against: `best possible within the concurrency limits: ${ms(bound * 1000)}`,
      ours: ms(seconds * 1000),
      value: seconds / bound,
      goal: 1.1,
      unit: '×',
    });
  }
  const slow = containersOf(10, () => 60);
  const bound = boundOf(slow) + START_SECONDS;
  const { answers } = await makespanOf(slow, { limits: INIT_LIMITS, startSeconds: START_SECONDS });
  measures.push({
    what: `node failure: time until ${slow.length} containers respond (60 s to restore and ${START_SECONDS} s to start each)`,
    against: `best possible within the concurrency limits: ${ms(bound * 1000)}`,
    ours: ms(answers * 1000),
    value: answers / bound,
    goal: 1.3,
    unit: '×',
  });
  return measures;
};
