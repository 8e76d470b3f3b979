/** Plays random stories. A story that fails is shortened, and printed with the command that replays it. */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { count } from '../../support/contract/count.ts';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { failuresOf } from '../../support/harness/failures.ts';
import { RUNS, SEED, SEED_PATH, SHRINK, SOAK } from '../../support/switches.ts';
import { fitted } from './acts.ts';
import { playMutual } from './play-mutual.ts';
import { playRandom, type Told } from './play.ts';
import { randomWorld, type RandomWorld } from './worlds.ts';

interface Task {
  readonly seed: number;
  readonly runs: number;
  readonly path?: string | undefined;
}

export type Sums = Told & { runs: number };

const NONE: Sums = {
  runs: 0,
  steps: 0,
  faults: 0,
  operations: 0,
  failovers: 0,
  standbys: 0,
  held: 0,
  garbled: 0,
  home: 0,
};
const KEYS = [
  'runs',
  'steps',
  'faults',
  'operations',
  'failovers',
  'standbys',
  'held',
  'garbled',
  'home',
] as const;

export interface Stories {
  readonly title: string;
  /** Default: one cluster. */
  readonly worlds?: fc.Arbitrary<RandomWorld>;
  readonly steps: fc.Arbitrary<string[]>;
  /** The stories of every run, which are always the same: `runs` for each of the seeds. */
  readonly fixed: { readonly seeds: readonly number[]; readonly runs: number };
  /** One more story of every run, with the kinds of faults that fire in none of the fixed ones. */
  readonly written?: readonly string[];
  /** Stories that have found a fault, by the seed and path that replay them. */
  readonly regressions?: readonly Omit<Task, 'runs'>[];
  /** How many new stories SOAK=1 plays instead of the fixed ones. */
  readonly soakRuns?: number;
  /** The words after `npm test --` that run only this file. */
  readonly words: string;
  readonly told: (sums: Sums) => string;
}

function storyOf(world: RandomWorld, steps: readonly string[]): string[] {
  return steps.map((step) => fitted(step, world));
}

function playIn(world: RandomWorld, steps: readonly string[]): Promise<Told> {
  return (world.mutual === undefined ? playRandom : playMutual)(world, storyOf(world, steps));
}

async function playAll(
  stories: Stories,
  { seed, runs, path }: Task,
  sums: Sums,
  drawn: DrawnFaults,
): Promise<void> {
  const result = await fc.check(
    fc.asyncProperty(
      fc.record({ world: stories.worlds ?? randomWorld, steps: stories.steps }),
      async ({ world, steps }) => {
        const told = { ...(await drawn.play(() => playIn(world, steps))), runs: 1 };
        for (const key of KEYS) sums[key] += told[key];
      },
    ),
    {
      seed,
      numRuns: runs,
      endOnFailure: !SHRINK,
      ...(path === undefined ? {} : { path }),
    },
  );
  if (!result.failed || result.counterexample === null) return;
  const { world, steps } = result.counterexample[0];
  const error = result.errorInstance instanceof Error ? result.errorInstance.message : 'it failed';
  const { words } = stories;
  throw new Error(
    [
      `replay it with: SEED=${result.seed} SEED_PATH=${result.counterexamplePath} npm test -- ${words}`,
      'inventory.yaml:',
      world.inventory,
      `world.yaml: ${JSON.stringify(world.world)}`,
      `steps.yaml:\n${[...(world.mutual === undefined ? ['cron'] : []), ...world.prepared, ...storyOf(world, steps)].map((step) => `- ${step}`).join('\n')}`,
      error,
    ].join('\n'),
  );
}

function tasks({ soakRuns = 0, fixed, regressions = [] }: Stories): Task[] {
  if (SEED !== undefined && RUNS === undefined) return [{ seed: Number(SEED), runs: 1, path: SEED_PATH }];
  const runs = Number(RUNS ?? (SOAK ? soakRuns : 0));
  if (runs === 0)
    return [
      ...fixed.seeds.map((one) => ({ seed: one, runs: fixed.runs })),
      ...regressions.map((story) => ({ ...story, runs: 1 })),
    ];
  const first = Number(SEED ?? randomInt(2 ** 31 - 64));
  return Array.from({ length: Math.ceil(runs / 50) }, (_, n) => ({
    seed: first + n,
    runs: Math.min(runs, 50),
  }));
}

/** Defines a test that plays all stories. */
export function testRandomStories(stories: Stories): void {
  test(stories.title, async (t) => {
    const [sums, drawn] = [{ ...NONE }, new DrawnFaults()];
    const failures = await failuresOf(tasks(stories), (task) => playAll(stories, task, sums, drawn));
    const isSample = SEED === undefined && RUNS === undefined;
    if (isSample && stories.written !== undefined) {
      const [world = assert.fail()] = fc.sample(stories.worlds ?? randomWorld, { seed: 1, numRuns: 1 });
      await drawn.play(() => playIn(world, stories.written ?? []));
    }
    count(t, `${stories.told(sums)}, violations: ${failures.length}`);
    assert.equal(failures.length, 0, failures.join('\n\n'));
    if (isSample) drawn.assertEachKindFired();
    else drawn.assertEnoughFired(t);
  });
}
