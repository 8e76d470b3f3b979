/** One failover by the built program over real sockets, without a fence device and with automatic failover off. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openStage, told } from '../support/e2e/stage.ts';

test('the guests of a failed node recover after the confirmation, and not before', async (t) => {
  const stage = await openStage(t, {
    speed: 20,
    edit: (yaml) => yaml.replace('auto: true', 'auto: false').replaceAll(/ +- http:\n(?: {10}.*\n)+/g, ''),
  });
  assert.equal((await stage.run('check-and-failover')).stdout, '4 of 4 guests healthy\n');
  await stage.nodeDies('pve1');
  await stage.run('check-and-failover');
  const refused = await stage.run('failover', '--node', 'pve1');
  assert.notEqual(refused.code, 0, told(refused));
  assert.deepEqual(stage.running(), ['db', 'wiki']);
  const confirmed = await stage.run('failover', '--node', 'pve1', '--confirm-off', 'pve1');
  assert.equal(confirmed.code, 0, told(confirmed));
  assert.deepEqual(stage.running(), ['db', 'dns', 'web', 'wiki']);
  const check = await stage.run('check');
  assert.equal(check.code, 0, told(check));
  assert.deepEqual(stage.lab.violations, []);
});
