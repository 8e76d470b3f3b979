/**
 * Invariant 13: in random set-ups, every prediction of `audit` comes true when the node fails. Each seed is one set-up.
 * `RUNS=500 npm test -- random/predictions` tests that many new ones, and `SEED=7,12` repeats those.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { count } from '../../support/contract/count.ts';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { RUNS, SEED, SOAK } from '../../support/switches.ts';
import { predictionWorld } from './prediction-worlds.ts';
import { checkPredictions, type Prediction } from './predictions.ts';

const FIXED_RUNS = 30;

const runs = RUNS ?? (SOAK ? '1000' : undefined);
const first = runs === undefined ? 1 : randomInt(2 ** 30);
const chosen = SEED?.split(',').map(Number);
const seeds = chosen ?? Array.from({ length: Number(runs ?? FIXED_RUNS) }, (_, index) => first + index);

describe('every prediction of audit comes true', () => {
  const confirmed: Prediction[] = [];
  const drawn = new DrawnFaults();
  for (const seed of seeds)
    test(`seed ${seed}`, async () => {
      const [setup] = fc.sample(predictionWorld, { seed, numRuns: 1 });
      assert.ok(setup !== undefined);
      try {
        for (const node of new Set(setup.homes.values()))
          confirmed.push(...(await drawn.play(() => checkPredictions(setup, node))));
      } catch (error) {
        const lines = [
          error instanceof Error ? error.message : String(error),
          `inventory.yaml:\n${setup.inventory}`,
          `world.yaml: ${JSON.stringify(setup.world)}`,
          `repeat it with: SEED=${seed} npm test -- random/predictions`,
        ];
        throw new Error(lines.join('\n'), { cause: error });
      }
    });

  test(
    'the set-ups cover all three outcomes, and their faults fire',
    { skip: seeds.length < FIXED_RUNS },
    (t) => {
      if (runs === undefined && chosen === undefined) drawn.assertEachKindFired();
      // A node's fault fires only if a container is restored there, which is so for about one in 15.
      else drawn.assertEnoughFired(t, 1 / 40);
      for (const outcome of ['automatic', 'by-hand', 'stays-down']) {
        const { length } = confirmed.filter((prediction) => prediction.outcome === outcome);
        count(t, `${length} predictions "${outcome}" came true in ${seeds.length} random set-ups`);
        assert.ok(length > 0, `no prediction was "${outcome}"`);
      }
    },
  );
});

const KINDS: Readonly<Record<string, RegExp>> = {
  'a backup server at a second address of a node': /"server":"10\.10\.10\./,
  'a notification target with a secret URL': /"ntfy":\{/,
  'paths that a job excludes': /exclude-path=/,
  'paths that a node excludes': /"excludePath"/,
  'a shared directory': /"virtiofs\d"/,
  'a volume on a second storage': /"mp9"/,
  'a killed tar': /kill the next tar/,
  'a boot order': /"startup"/,
  'a feature that only root may set': /keyctl=1/,
};

test('the usual set-ups contain each rare kind of configuration', () => {
  const setups = Array.from({ length: FIXED_RUNS }, (_, index) =>
    JSON.stringify(fc.sample(predictionWorld, { seed: index + 1, numRuns: 1 })),
  );
  const missing = Object.entries(KINDS).filter(([, kind]) => !setups.some((setup) => kind.test(setup)));
  assert.deepEqual(missing, []);
});
