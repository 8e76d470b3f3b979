/** The alerts of a cluster of two, where the wrong advice would stop the only node that works. */

import { test } from 'node:test';
import { clusterOf } from './cluster.ts';

test('the command for a hung node works, and no prediction then advises unplugging the other', async (t) => {
  const play = await clusterOf(t, 2);
  await play('hang pve1', 'break web', 'cron on pve2, 5 times', 'join');
  await play('expect 1 mails of /If pve1 has failed.*`proxwarden failover --node pve1` on pve2/');
  await play(
    'kill pve1',
    'fix web',
    1,
    'answer yes',
    'run failover --node pve1',
    'expect running web on pve2',
  );
  await play(
    'run doctor --json',
    'expect said /pve1 is still down/',
    'expect not said /unplug|set failover.returnRisk/',
  );
});

test('a node that is off for maintenance is reported only when that ends', async (t) => {
  const play = await clusterOf(t, 2);
  await play('run maintenance --node pve2 --for 2h', 'shutdown pve2', 2, 'wait 1h', 1);
  await play('expect 0 mails of /quorum/', 'wait 1h', 2, 'expect 1 mails of /quorum/');
});

test('the maintenance of one node does not hide a failed guest of the other', async (t) => {
  const play = await clusterOf(t, 2);
  await play('run maintenance --node pve2 --for 2h', 'shutdown pve2', 2, 'wait 1h', 'crash 101', 2);
  await play('expect mail /Not responding: .*web/');
});

test('with two_node, both sides report a partition, also without the API of the other', async (t) => {
  const play = await clusterOf(t, 2, { twoNode: true });
  await play('link of pve1 cut', 3, 'expect 2 mails of /corosync does not connect/', 'expect no calls');
  await play('hang pve2', 1, 'unhang pve2', 'expect 0 mails of /during the split/');
  await play('link of pve1 mended', 3, 'expect 1 mails of /during the split/');
});
