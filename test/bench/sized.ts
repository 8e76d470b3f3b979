/** Measures a confirmed recovery of guests of real size, and the times that it announces. Times are virtual. */

import assert from 'node:assert/strict';
import { byQueueOrder } from '../../lib/act/operation/restore-slot.ts';
import { openOperations } from '../../lib/state/operations.ts';
import { carryOut } from '../support/harness/steps.ts';
import { genuineStage } from './genuine.ts';
import { ms, ratio, type Bench, type Measure } from './measure.ts';
import { cutPower } from './outage.ts';

/** In the order of the guests' names, which is the worst. */
const SIZES_GB = [80, 20, 10, 5, 3, 2];

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);

export const sized: Bench = async ({ quick }) => {
  const usedMiB = SIZES_GB.map((gb) => gb * (quick ? 10 : 954));
  const stage = genuineStage({ sizeMiB: 128_000, guests: usedMiB.length, usedMiB, isManual: true });
  const { lab, clock } = stage;
  lab.rules = null;
  try {
    await carryOut(stage, 'cron');
    // The one restore that has been measured.
    await carryOut(stage, `run drill web-${usedMiB.length}`);
    cutPower(stage, 20);
    await carryOut(stage, 'cron 3');
    const from = clock.now();
    await carryOut(stage, 'run failover --node pve1 --confirm-off pve1 --yes');
    const { operations } = openOperations(stage.stateOf('a'), { clock }).list();
    assert.deepEqual(
      operations.map(({ status }) => status),
      usedMiB.map(() => 'done'),
    );
    const ends = lab.events.filter(({ at, text }) => at > from && / restored from /.test(text));
    const restores = lab.storages.restores
      .filter(({ at }) => at > from)
      .map(({ at }, n) => (ends[n]?.at ?? NaN) - at)
      .toSorted((a, b) => a - b);
    const best = restores.map((_, n) => sum(restores.slice(0, n + 1)));
    const upAt = new Map(operations.map(({ container, data }) => [container, data.verifiedAt ?? NaN]));
    const waits = [...upAt.values()].map((at) => at - from);
    const [first] = operations.toSorted(byQueueOrder);
    assert.ok(first?.data.outlook !== undefined);
    const announced = [{ ...first.data.outlook, container: first.container }, ...first.data.outlook.behind];
    const errors = announced.map(({ container, upInMs }): Measure => {
      const actualMs = (upAt.get(container) ?? NaN) - first.createdAt;
      return {
        what: 'error of the least accurate announced time',
        ours: `${ms(Math.abs(upInMs - actualMs))} (announced: ${ms(upInMs)})`,
        against: `actual: ${ms(actualMs)}`,
        value: (100 * Math.abs(upInMs - actualMs)) / actualMs,
        goal: 25,
        unit: '%',
      };
    });
    assert.equal(errors.length, usedMiB.length);
    return [
      ratio(
        'from the command until the last responds',
        Math.max(...waits),
        ['bare restores', sum(restores)],
        1.03,
      ),
      ratio(
        'mean wait',
        sum(waits) / waits.length,
        ['bare restores, smallest first', sum(best) / best.length],
        1.05,
      ),
      ...errors.toSorted((a, b) => b.value - a.value).slice(0, 1),
    ];
  } finally {
    stage.close();
  }
};
