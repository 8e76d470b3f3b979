import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastReturned } from '../../../lib/tell/notify/ledger/node-returns.ts';
import { MINUTE_MS } from '../../../lib/util/units.ts';

test('of two nodes that have just returned, the later one is named', () => {
  const returned = { 'home/pve1': { at: 9 * MINUTE_MS }, 'home/pve2': { at: 2 * MINUTE_MS } };
  assert.deepEqual(
    [10, 20].map((minute) => lastReturned({ returned }, minute * MINUTE_MS)),
    ['home/pve1', undefined],
  );
});
