/**
 * Plays drawn homes with the disks of real nodes through `init`, some nights, a new and a growing guest, an outage of three
 * days, the failback, the cleanup, two bad nights and the removal.
 * `RUNS=40 npm test -- random/homes` plays that many new ones, and `SEED=7`
 * replays one, or several that are separated by commas. `SOAK=1` adds other layouts. `SHOW=1` shows what the owner has read.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import { sum } from '../../../lib/util/lists.ts';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { RUNS, SEED, SHOW, SOAK } from '../../support/switches.ts';
import { Home } from './homes/home.ts';
import { drawLayout, titleOf } from './homes/layout.ts';
import { live, type Result } from './homes/life.ts';

/** In the first home, every optional event happens. */
const SAMPLE = [44_622, 35, ...(SOAK ? [2, 18] : [])];
const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined ? SAMPLE : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));
const results: Result[] = [];
const drawn = new DrawnFaults();

function summaryOf(some: readonly Result[]): string {
  const total = (key: Exclude<keyof Result, 'faults'>): number => sum(some.map((result) => result[key]));
  return `${total('protected')} of ${total('guests')} guests are protected, and ${total('fitting')} would physically fit; init called ${total('ready')} ready; of ${total('moved')} that moved, ${total('late')} needed a second command to return, and ${total('givenUp')} lost their original`;
}

for (const seed of seeds) {
  const layout = drawLayout(seed);
  test(`SEED=${seed}: ${titleOf(layout)}`, async (t) => {
    const home = await Home.build(t, layout);
    const result = await drawn
      .play(() => live(home))
      .finally(() => {
        for (const { at, text } of SHOW ? home.messages : []) console.log(new Date(at).toISOString(), text);
      });
    results.push(result);
    t.diagnostic(summaryOf([result]));
    assert.deepEqual(result.faults, []);
  });
}

if (seeds === SAMPLE) test('each kind of fault fires in some home', () => drawn.assertEachKindFired());
else test('enough drawn faults have fired', (t) => drawn.assertEnoughFired(t));

// Refusing every guest would break no invariant. A single home may have bad luck.
test('60% of the guests that would fit are protected', { skip: SEED !== undefined }, (t) => {
  t.diagnostic(summaryOf(results));
  assert.ok(sum(results.map((result) => result.protected - 0.6 * result.fitting)) >= 0);
});

// An owner who gives up each original would break no invariant either.
test('at most 10% of the moved guests lose their original', { skip: SEED !== undefined }, () =>
  assert.ok(sum(results.map(({ moved, givenUp }) => 0.1 * moved - givenUp)) >= 0),
);
