import assert from 'node:assert/strict';
import { test } from 'node:test';
import { beforeNetworkWork, disarmWithoutSpareVote } from '../../../lib/decide/remedies/watchdog.ts';
import { claimsOf, itemsOf } from '../../../lib/tell/notify/facts/items.ts';
import { stepsIn } from '../../faults/random/told/reading.ts';

const remediesOf = (advised: Parameters<typeof itemsOf>[1]) =>
  itemsOf(claimsOf({ key: 'sight' }, 'present'), advised).flatMap(({ remedies }) => remedies);

test('a plain command is listed with its node', () => {
  assert.deepEqual(
    remediesOf({ text: 'add `- manual`', next: 'run `pct start 101` on pve1, or `df -h` on the NAS' }),
    [
      { kind: 'run', command: 'pct start 101', runOn: 'pve1' },
      { kind: 'run', command: 'df -h' },
    ],
  );
});

test('a dangerous command that a text only mentions is no remedy', () => {
  assert.deepEqual(remediesOf({ text: beforeNetworkWork('home') }), []);
});

test('the advice to disarm is the same as text and as data', () => {
  const advice =
    disarmWithoutSpareVote({ neededVoters: { home: ['pve1', 'pve2'] } }, 'home') ?? assert.fail('no advice');
  assert.deepEqual(remediesOf(advice), advice.remedies);
  assert.deepEqual(stepsIn(advice.text), advice.remedies);
});
