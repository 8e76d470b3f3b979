import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freeingAdvice, spareArchives } from '../../../lib/decide/backups/archive-space.ts';
import { bestBudget, budget, type BudgetGuest, type BudgetNode } from '../../../lib/decide/backups/budget.ts';
import { nightAround, nightlyStep } from '../../../lib/decide/backups/nightly.ts';
import { accountOf, floorFor } from '../../../lib/decide/space/account.ts';
import type { NightlyRecord } from '../../../lib/model/state/nightly.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { backupOf, containerOf, GIB, HOUR, NOW } from '../../support/decide/parts.ts';

function node(name: string, free: number, patch: Partial<BudgetNode> = {}): BudgetNode {
  return { name, free, pool: 1000, isOneDisk: false, hasJobs: true, memoryFree: 100, ...patch };
}

function guest(name: string, archive: number, patch: Partial<BudgetGuest> = {}): BudgetGuest {
  const sizes = { archive, temporary: 0, restore: 2 * archive, memory: 1, ofJob: 0, stored: {} };
  return { name, node: 'a', targets: ['b'], keep: 2, isServed: false, ...sizes, ...patch };
}

test('a guest needs the space of an outage on its keeper, and that of the way back on its node', () => {
  const needs = (patch: Partial<BudgetGuest>): number[] =>
    [...budget([node('a', 999), node('b', 999)], [guest('web', 10, patch)]).loads.values()].map(
      ({ need }) => need,
    );
  assert.deepEqual([{}, { keep: 1 }, { temporary: 20 }, { ofJob: 3 }].map(needs), [
    [30, 40],
    [30, 30],
    [50, 60],
    [30, 70],
  ]);
});

test('a guest that does not fit is named with what is missing, and fits with exactly that', () => {
  const lack = (b: BudgetNode) => budget([node('a', 50), b], [guest('web', 10)]).shortages.get('web');
  assert.deepEqual(lack(node('b', 33, { pool: 15 })), [
    { node: 'b', purpose: 'archives', bytes: 7 },
    { node: 'b', purpose: 'restore', bytes: 5 },
  ]);
  assert.equal(lack(node('b', 40, { pool: 20 })), undefined);
  assert.deepEqual(lack(node('b', 40, { isOneDisk: true })), [{ node: 'b', purpose: 'archives', bytes: 20 }]);
  assert.equal(lack(node('b', 0, { pool: 76, mayGetVolume: true })), undefined);
});

test('small guests come first, but never displace one that is served', () => {
  const fitting = (patch: Partial<BudgetGuest>): string[] => [
    ...budget([node('a', 999), node('b', 40)], [guest('large', 10, patch), guest('small', 2)]).keepers.keys(),
  ];
  assert.deepEqual([{}, { isServed: true }, { stored: { b: 20 } }].map(fitting), [
    ['small'],
    ['large'],
    ['small', 'large'],
  ]);
});

test('a single archive is kept only if more guests fit that way', () => {
  const keepsOne = (free: number): boolean =>
    bestBudget([node('a', 999), node('b', free)], [guest('web', 10)]).keepsOne;
  assert.deepEqual([40, 39, 29].map(keepsOne), [false, true, false]);
});

test('the keeper is the first target with the space, and if possible with the memory', () => {
  const keeper = (b: BudgetNode, c: BudgetNode): string | undefined =>
    budget([node('a', 99), b, c], [guest('web', 10, { targets: ['b', 'c'] })]).keepers.get('web');
  const small = { memoryFree: 0 };
  assert.equal(keeper(node('b', 99), node('c', 99)), 'b');
  assert.equal(keeper(node('b', 9), node('c', 99)), 'c');
  assert.equal(keeper(node('b', 99, small), node('c', 99)), 'c');
  assert.equal(keeper(node('b', 99, small), node('c', 9)), 'b');
});

test('a copy leaves the reserve, a backup 2 GiB more, and a failback half of it or most of what is free', () => {
  const floors = (total: number, free: number): number[] =>
    (['copy', 'backup', 'failback'] as const).map((writer) =>
      Number(
        (floorFor(accountOf({ total: total * GIB, used: (total - free) * GIB }), writer) / GIB).toFixed(1),
      ),
    );
  assert.deepEqual(
    [floors(100, 50), floors(20, 10), floors(100, 4)],
    [
      [10, 12, 7],
      [5, 7, 4.5],
      [10, 12, 3.6],
    ],
  );
});

test('in a thin pool, only a failback may use a part of the reserve, and never the last 2 GiB', () => {
  const floors = (free: number): number[] =>
    (['copy', 'backup', 'failback'] as const).map(
      (writer) =>
        floorFor(accountOf({ type: 'lvmthin', total: 100 * GIB, used: (100 - free) * GIB }), writer) / GIB,
    );
  assert.deepEqual(
    [floors(50), floors(1)],
    [
      [3, 5, 3.5],
      [3, 5, 2],
    ],
  );
});

test('the advice names the amount, and only archives that a sound newer one replaces', () => {
  const archive = (hours: number, patch: Parameters<typeof backupOf>[0] = {}) =>
    backupOf({ volid: `own:backup/${hours}h`, minutes: hours * 60, size: GIB, ...patch });
  const all = [
    archive(1),
    archive(2),
    archive(3, { protected: true }),
    archive(4),
    archive(5, { vmid: 999 }),
  ];
  assert.match(
    textOf(freeingAdvice('pve1', GIB / 2, spareArchives(all))),
    /^free 512 MiB on pve1; .*`pvesm free own:backup\/4h` there$/,
  );
  assert.match(
    textOf(freeingAdvice('pve1', 9 * GIB, spareArchives(all))),
    /`pvesm free \S+4h; pvesm free \S+2h`/,
  );
  for (const newest of [{ size: 1 }, { damaged: 'truncated' }])
    assert.deepEqual(spareArchives([archive(1, newest), archive(2)]), []);
});

test('a nightly backup is tried three times, then once a night, and stop mode only at night', () => {
  const { since } = nightAround(NOW);
  assert.equal(new Date(since).toTimeString().slice(0, 5), '00:30');
  let record: NightlyRecord = { dueAt: 0, attempts: 0 };
  const series = [0, 1, 2, 3, 24, 25].map((hours) => {
    const step = nightlyStep(containerOf(), record, -Infinity, since + hours * HOUR);
    ({ record } = step);
    return `${step.starts} ${step.hasFailed}`;
  });
  assert.deepEqual(series, [
    'true false',
    'true false',
    'true true',
    'false true',
    'true true',
    'false true',
  ]);
  assert.deepEqual(nightlyStep(containerOf(), record, since, since + HOUR).record, {
    dueAt: nightAround(NOW).until,
    attempts: 0,
  });
  const stopping = containerOf({ backup: { mode: 'stop' } });
  const copying = containerOf({
    backup: { mode: 'stop', copy: { from: 'local', keep: 1, nightly: true, bytesPerSecond: 0 } },
  });
  const startsAt = (hours: number, own = copying): boolean =>
    nightlyStep(own, { dueAt: 0, attempts: 0 }, 0, since + hours * HOUR).starts;
  assert.deepEqual([startsAt(1), startsAt(12), startsAt(1, stopping)], [true, false, false]);
});
