import assert from 'node:assert/strict';
import { test } from 'node:test';
import { disarmWithoutSpareVote } from '../../../lib/decide/remedies/watchdog.ts';
import { proxwarden } from '../../../lib/model/steps/actions.ts';
import { chained, guestStep, onNode, shellStep, toRun } from '../../../lib/model/steps/steps.ts';
import { claimsOf, itemsOf } from '../../../lib/tell/notify/facts/items.ts';
import { advice, commandOf, joinAdvice, textOf, type Advice } from '../../../lib/util/advice.ts';
import { stepsIn } from '../../faults/random/told/reading.ts';

const listed = (next: Advice) =>
  itemsOf(claimsOf({ key: 'sight' }, 'present'), next).flatMap(({ remedies }) => remedies);
const kindsOf = (next: Advice) => listed(next).map(({ kind }) => kind);

const START = onNode('pve1', guestStep({ vmid: 101 }, 'start'));

test('a harmless step that opens the advice is to be run, on its node', () => {
  assert.deepEqual(
    listed(advice`${toRun(START)}; if that does not help, ${toRun(proxwarden('failover', 'web'))}`),
    [
      { kind: 'run', command: 'pct start 101', runOn: 'pve1' },
      { kind: 'conditional', command: 'proxwarden failover web' },
    ],
  );
});

test('words before a step give it a condition, however deep it is nested', () => {
  const inner = advice`${''}${toRun(START)}`;
  assert.deepEqual(kindsOf(inner), ['run']);
  assert.deepEqual(kindsOf(advice`fix the cause, then ${inner}`), ['conditional']);
  assert.deepEqual(kindsOf(joinAdvice(['wait', inner], '; ')), ['conditional']);
  assert.deepEqual(kindsOf(advice`run ${START}, once pve1 is back`), ['conditional']);
});

test('a step that does harm is never to be run blindly', () => {
  const harmful = [
    [proxwarden('failover', 'web', { backup: 'latest', 'accept-data-loss': '5h' }), 'lose-data'],
    [proxwarden('failover', [], { node: 'pve1', backup: 'latest' }), 'fail-over'],
    [proxwarden('cleanup', 'web', { now: true }), 'lose-data'],
    [proxwarden('adopt', ['web', 101]), 'lose-data'],
    [proxwarden('ack', 'web', { 'forget-copy': true }), 'lose-data'],
    [proxwarden('reconcile', [], { 'end-hold': true }), 'second-copy'],
    [chained([guestStep({ vmid: 101 }, 'unlock'), guestStep({ vmid: 101 }, 'destroy')]), 'lose-data'],
    [guestStep({ vmid: 101 }, 'stop'), 'stop-guest'],
  ] as const;
  for (const [step, kind] of harmful) assert.deepEqual(kindsOf(toRun(step)), [kind], commandOf(step));
  assert.deepEqual(kindsOf(toRun(proxwarden('cleanup', 'web', { 'dry-run': true }))), ['run']);
});

test('a command in the words of the advice is no step', () => {
  const output = 'a stale copy is in the way; run `pct destroy 903` on pve1';
  assert.deepEqual(listed(output), []);
  assert.deepEqual(kindsOf(advice`fix the cause (${output}), then run ${START}`), ['conditional']);
});

test('a step for several nodes is listed for each', () => {
  const restart = toRun(onNode(['pve1', 'pve2'], shellStep('systemctl restart pveproxy', 'none')));
  assert.equal(textOf(restart), 'run `systemctl restart pveproxy` on pve1 and pve2');
  assert.deepEqual(
    listed(restart).map(({ runOn }) => runOn),
    ['pve1', 'pve2'],
  );
});

test('the advice to disarm is the same as text and as data', () => {
  const next =
    disarmWithoutSpareVote({ neededVoters: { home: ['pve1', 'pve2'] } }, 'home') ?? assert.fail('no advice');
  assert.deepEqual(stepsIn(textOf(next)), listed(next));
});
