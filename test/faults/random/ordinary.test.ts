/**
 * Counts false failovers: the same ordinary troubles (ordinary.ts) with one run a minute and with polls every ten seconds. None
 * of them is a reason to move anything. Without the grace periods, some would lead to a failover, so the troubles are real ones.
 * `RUNS=100 npm test -- ordinary` plays that many new stories of eight troubles at each pace.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { count } from '../../support/contract/count.ts';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { RUNS } from '../../support/switches.ts';
import { NIGHTS, ordinaryStory, PACES, playDeath, playOrdinary } from './ordinary.ts';

/** Nights after which the container stays down, and the reported reason. */
const MISSED: Readonly<Record<string, RegExp>> = {
  'a typo in the entry of the affected guest': /inventory/,
};

const runs = Number(RUNS ?? '0');
const seeds = runs === 0 ? [1] : Array.from({ length: runs }, () => randomInt(2 ** 31));
const drawn = new DrawnFaults({ areChosen: runs === 0 });

async function failovers(pace: keyof typeof PACES, of: readonly number[]): Promise<string[]> {
  const all: string[] = [];
  for (const seed of of) {
    const [story = []] = fc.sample(ordinaryStory, { seed, numRuns: 1 });
    const found = await drawn
      .play(() => playOrdinary(story, PACES[pace]))
      .catch((error: unknown) => {
        throw new Error(`with the seed ${seed}: ${JSON.stringify(story)}`, { cause: error });
      });
    all.push(...found.map((one) => `${one}\n${JSON.stringify(story)}`));
  }
  return all;
}

test('ordinary disturbances cause no failover at either poll interval', async (t) => {
  const [minute, quick] = [await failovers('minute', seeds), await failovers('quick', seeds)];
  count(
    t,
    `false failovers: ${minute.length} with a run a minute, ${quick.length} with polls every ten seconds, in ${seeds.length * 8} ordinary troubles each`,
  );
  assert.deepEqual([...minute, ...quick], []);
  drawn.assertEnoughFired(t);
});
test('the same disturbances cause failovers without the grace periods', async () => {
  assert.notEqual((await failovers('quick without grace periods', [1])).length, 0);
});
for (const [night, steps] of Object.entries(NIGHTS))
  test(`a node failure is handled despite ${night}`, async () => {
    const told = await playDeath(steps, PACES.minute);
    const missed = MISSED[night];
    if (missed === undefined) assert.equal(told, 'runs');
    else assert.match(told, missed);
  });
