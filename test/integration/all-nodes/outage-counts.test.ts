/** The outages that are counted for a guest are those that its clients have seen. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { carryOut } from '../../support/harness/steps.ts';
import { clusterOf } from './cluster.ts';

test('the start of a container after its migration counts as no failure', async (t) => {
  const containers = [
    { vmid: 101, name: 'web', node: 'pve1', diskMiB: 2000, serves: ['http 10.0.0.101:80 after 40s'] },
    { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
  ];
  const play = await clusterOf(t, 2, { world: { containers } });
  // Unlike `play`, this does not wait for the migration.
  const { stage } = play;
  for (const step of ['as pve2', 'migrate 101 to pve2 &']) await carryOut(stage, step);
  for (let poll = 0; poll < 12; poll += 1) {
    for (const step of ['wait 10s', 'run check-and-failover']) await carryOut(stage, step);
    assert.notEqual(stage.machines.state('pve2').containers['web']?.verdict?.kind, 'unhealthy');
  }
  await play('expect running web on pve2', 'expect answers web');
});
