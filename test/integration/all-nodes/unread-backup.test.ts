/** The node of two that boots alone learns of a failover that it has missed only from the backups. */

import { test } from 'node:test';
import { clusterOf } from './cluster.ts';

const WITHOUT_PVE2 = 'run failover --node pve2 --confirm-off pve2';

test('a backup that cannot be read does not show that the lone node is up to date', async (t) => {
  const play = await clusterOf(t, 2);
  // The failover leaves no mark, so only the copy's backup shows it.
  await play('always /PUT .*storage.nas.content.* notes=/ answers 500 refused');
  await play('kill pve1', 3, 'as pve2', 'run failover --node pve1 --confirm-off pve1', 'expect exit 0', 1);
  await play(
    'kill pve2',
    'no faults',
    'wait 10m',
    'always /extractconfig/ answers 500 read failed',
    'revive pve1',
    2,
  );
  await play('as pve1', WITHOUT_PVE2, 'expect exit 4', 'expect said /may have missed a failover/');
  await play('no faults', '1 times /storage.nas.content/ answers 500 read failed', WITHOUT_PVE2);
  await play(
    'expect said /power on pve2/',
    'expect not said /cannot be listed/',
    'expect 1 calls of /lower-votes/',
  );
});
