/** The alerts of small clusters, where the wrong advice would stop a node that works or that the others need. */

import assert from 'node:assert/strict';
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

test('a node that has just responded again gets time to boot before it is to be unplugged', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve2', 1, 'at 10.0.0.12:0 ok', 2, 'expect no mail');
  await play('as pve1', 'run failover --node pve2 --confirm-off pve2', 'expect said /may be booting/');
  await play('expect not said /unplug/', 2, 'expect 1 mails of /unplug pve2/');
});

const SPARE = ['migrate 101 to pve2', 1, 'cut pve1', 3, 'expect mail /network cable of pve1/'];

for (const [event, steps] of Object.entries({
  'a guest fails': ['crash 102', 2],
  'hours pass': ['wait 4h', 2],
}))
  test(`a node without running guests is to be unplugged only when ${event}`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(...SPARE, 'expect 0 mails of /unplug/', ...steps);
    await play('expect mail /unplug pve1.*--node pve1` on pve2, which restores quorum and moves no guest/');
  });

const AFTER_POWER_CUT = ['kill pve1', 'kill pve2', 'wait 5m', 'revive pve2'];

for (const [situation, size, steps] of [
  ['has booted alone', 2, AFTER_POWER_CUT],
  ['has booted and has quorum alone', 2, [...AFTER_POWER_CUT, 'wait 2m', 'pvecm expected 1 on pve2']],
  ['has taken over', 2, ['kill pve1', 2, 'as pve2', 'run failover --node pve1 --confirm-off pve1', 1]],
  ['has the last vote that quorum needs', 3, ['kill pve1', 1]],
] as const)
  test(`a node with a stalled API is not to be powered off if it ${situation}`, async (t) => {
    const play = await clusterOf(t, size);
    await play(...steps, 'hang pve2', 'break db', 4, 'as pve2', 'run failover db', 'run status');
    assert.doesNotMatch(play.stage.log.text(), /(unplug|make sure that|--node|fence \w+) (home.)?pve2/);
  });
