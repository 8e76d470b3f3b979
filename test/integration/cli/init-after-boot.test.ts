/** A guest that its booting node has not started yet is no stopped guest. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { archiveHome, ct, vm } from './archive-home.ts';

const WAITS = /waiting up to 5 min/;

for (const nodes of [['pve1'], ['pve2'], ['pve1', 'pve2']])
  test(`init waits for the guests after a boot of ${nodes.join(' and ')}`, async (t) => {
    const home = await archiveHome(t, {
      containers: [ct(101, 'dns', 'pve1', 1), ct(102, 'wiki', 'pve2', 1)],
      vms: [vm(103, 'cloud', 'pve1', 2, 1)],
    });
    const each = (verb: string): string[] => nodes.map((node) => `${verb} ${node}`);
    await home.steps(...each('kill'), 'wait 10m', ...each('revive'), 'wait 12s');
    const { text } = await home.init();
    assert.match(text, /3 of 3 guests are ready/);
    assert.match(text, WAITS);
  });

for (const [what, onboot, uptime, waits] of [
  ['a guest that stays stopped after a boot', true, '2m', true],
  ['a guest without onboot', false, '2m', false],
  ['a stopped guest, long after the boot', true, '10m', false],
] as const)
  test(`init ${waits ? 'stops waiting' : 'does not wait'} for ${what}`, async (t) => {
    const home = await archiveHome(t, {
      containers: [ct(101, 'dns', 'pve1', 1, { onboot }), ct(102, 'wiki', 'pve2', 1)],
    });
    await home.steps(
      'kill pve1',
      'wait 1m',
      'revive pve1',
      `wait ${uptime}`,
      'stop of dns by hand',
      'wait 20s',
    );
    const { text } = await home.init();
    assert.match(text, /dns: the inventory sets `mode: off`/);
    assert.equal(WAITS.test(text), waits, text);
  });

test('status does not blame a cluster that no guest needs a poll of', async (t) => {
  const home = await archiveHome(t, { containers: [ct(101, 'dns', 'pve1', 1, { running: false })] });
  await home.init();
  assert.match((await home.run('status')).text, /pve1 +unknown +never +not polled yet/);
});
