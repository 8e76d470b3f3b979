/**
 * Interrupts each operation of a mutual pair right after one of its writes to the state or the API, while the other
 * instance keeps polling. CI plays a sample, SOAK=1 every point with every fault, and RUNS=50 that many of each
 * command. ONLY='failback.*write 43: kill' plays those whose command and fault match.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbers } from '../numbers.ts';
import { count } from '../support/contract/count.ts';
import { DrawnFaults } from '../support/harness/armed.ts';
import { failuresOf } from '../support/harness/failures.ts';
import { Stage } from '../support/harness/stage.ts';
import { playOn } from '../support/harness/steps.ts';
import { ONLY, RUNS, SEED, SOAK } from '../support/switches.ts';
import { draw } from './draw.ts';
import { playMutual } from './random/play-mutual.ts';
import { mutualWorldOf } from './random/standalone-worlds.ts';

const POLL = ['cron on pve1 pve2', 'join'];
const MOVED = ['on pve1: run failover web --planned --yes', ...POLL];

interface Story {
  readonly node: string;
  readonly before: readonly string[];
  readonly cut: string;
}

/** `web` is at home on pve1. `node` runs the command. */
const STORIES: readonly Story[] = [
  { node: 'pve2', before: ['kill pve1'], cut: 'failover --node pve1 --confirm-off pve1 --yes' },
  { node: 'pve1', before: [], cut: 'failover web --planned --yes' },
  { node: 'pve2', before: MOVED, cut: 'failback web --yes' },
  { node: 'pve2', before: [...MOVED, 'kill pve2', 'revive pve2', 'wait 30s'], cut: 'check-and-failover' },
];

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
function pointsOf({ node, before, cut }: Story): Promise<string[]> {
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

const random = numbers(Number(SEED ?? '20261122'));
for (const { node, before, cut } of STORIES)
  test(`a mutual pair recovers from a fault at any point of ${cut}`, async (t) => {
    const points = await pointsOf({ node, before, cut });
    const all = points.flatMap((point) => faultsFor(node).map((fault) => `at ${point}: ${fault}`));
    const faults =
      SOAK || ONLY !== undefined
        ? all.filter((fault) => new RegExp(ONLY ?? '').test(`${cut} ${fault}`))
        : draw(all, Number(RUNS ?? '1'), random);
    // The command begins shortly before a poll, and the operator confirms whichever node has failed.
    const stepsWith = (fault: string): string[] => [
      ...before,
      'wait 50s',
      fault,
      `on ${node}: run ${cut} &`,
      'cron on pve1 pve2, 2 times',
      'on pve1: word that pve2 is off',
      'on pve2: word that pve1 is off',
      ...POLL,
    ];
    // The other instance may do some of the work, so a command can end before a late point.
    const drawn = new DrawnFaults({
      areChosen: !SOAK && [SEED, RUNS, ONLY].every((one) => one === undefined),
    });
    const failures = await failuresOf(
      faults,
      (fault) => drawn.play(() => playMutual(world(), stepsWith(fault))),
      (fault) => `${fault}: `,
    );
    count(t, `${faults.length} of ${all.length} faults in a mutual pair`);
    assert.equal(failures.length, 0, failures.join('\n\n'));
    drawn.assertEnoughFired(t);
  });
