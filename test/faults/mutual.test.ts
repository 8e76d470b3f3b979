/**
 * Interrupts each operation of a mutual pair right after one of its writes to the state or the API, while the other
 * instance keeps polling. CI plays a sample, SOAK=1 every point with every fault, and RUNS=50 that many of each
 * command. ONLY='failback.*write 43: kill' plays those whose command and fault match.
 */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import * as z from 'zod';
import { numbers } from '../numbers.ts';
import { count } from '../support/contract/count.ts';
import { Stage } from '../support/harness/stage.ts';
import { playOn } from '../support/harness/steps.ts';
import { inWorker, serve, Workers } from '../support/harness/workers.ts';
import { ONLY, RUNS, SEED, SOAK } from '../support/switches.ts';
import { draw } from './draw.ts';
import { playMutual } from './random/play-mutual.ts';
import { mutualWorldOf } from './random/standalone-worlds.ts';

const POLL = ['cron on pve1 pve2', 'join'];
const MOVED = ['on pve1: run failover web --planned --yes', ...POLL];

/** `web` is at home on pve1. `node` runs the command. */
const STORIES = [
  { node: 'pve2', before: ['kill pve1'], cut: 'failover --node pve1 --confirm-off pve1 --yes' },
  { node: 'pve1', before: [], cut: 'failover web --planned --yes' },
  { node: 'pve2', before: MOVED, cut: 'failback web --yes' },
  { node: 'pve2', before: [...MOVED, 'kill pve2', 'revive pve2', 'wait 30s'], cut: 'check-and-failover' },
] as const;

function faultsFor(node: string): string[] {
  const other = node === 'pve1' ? 'pve2' : 'pve1';
  return [
    `runners on ${node} die`,
    `kill ${node}`,
    `kill ${other}`,
    `revive ${other}`,
    `cut ${node}`,
    `${node} loses api of ${other}`,
    `${other} loses all of ${node}`,
  ];
}

const world = () => mutualWorldOf({ isVm: [false, false], threshold: 1, restart: 1 });

/** The points of the undisturbed command: `write 1`, …, `call 1`, … */
function pointsOf({ node, before, cut }: (typeof STORIES)[number]): Promise<string[]> {
  const { world: file, inventory, prepared } = world();
  const stage = new Stage(file, { inventory });
  return playOn(stage, async (step) => {
    for (const text of [...prepared, ...before, `on ${node}: run ${cut} &`]) await step(text);
    const runner = stage.lastRunner;
    await step('join');
    assert.ok(runner !== null && runner.calls > 0, `\`${cut}\` changes nothing`);
    return Object.entries({ write: runner.writes, call: runner.calls }).flatMap(([kind, length]) =>
      Array.from({ length }, (_, n) => `${kind} ${n + 1}`),
    );
  });
}

const Task = z.union([z.number(), z.array(z.string())]);

async function work(task: z.infer<typeof Task>): Promise<unknown> {
  if (typeof task !== 'number') return playMutual(world(), task);
  const story = STORIES[task];
  assert.ok(story !== undefined);
  return pointsOf(story);
}

if (inWorker) serve(async (text) => JSON.stringify(await work(Task.parse(JSON.parse(text)))));
else {
  const workers = new Workers(import.meta.url);
  after(() => workers.close());
  const random = numbers(Number(SEED ?? '20261122'));
  for (const [index, { node, before, cut }] of STORIES.entries())
    test(`a mutual pair recovers from a fault at any point of ${cut}`, async (t) => {
      const points = z.array(z.string()).parse(JSON.parse(await workers.run(String(index))));
      const all = points.flatMap((point) => faultsFor(node).map((fault) => `at ${point}: ${fault}`));
      const faults =
        SOAK || ONLY !== undefined
          ? all.filter((fault) => new RegExp(ONLY ?? '').test(`${cut} ${fault}`))
          : draw(all, Number(RUNS ?? '1'), random);
      const failures = await Promise.all(
        faults.map((fault) => {
          // The command begins shortly before a poll, and the operator confirms whichever node has failed.
          const steps = [
            ...before,
            'wait 50s',
            fault,
            `on ${node}: run ${cut} &`,
            'cron on pve1 pve2, 2 times',
            'on pve1: word that pve2 is off',
            'on pve2: word that pve1 is off',
            ...POLL,
          ];
          return workers.run(JSON.stringify(steps)).then(
            () => [],
            (error: unknown) => [`${fault}: ${String(error)}`],
          );
        }),
      );
      count(t, `${faults.length} of ${all.length} faults in a mutual pair`);
      assert.equal(failures.flat().length, 0, failures.flat().join('\n\n'));
    });
}
