/** The remaining node of two, whose own guests wait for quorum or whose peer has more votes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SOAK } from '../../support/switches.ts';
import { clusterOf, PHONE } from './cluster.ts';

const CONFIRM = 'run failover --node pve1 --confirm-off pve1';
const FAILOVER = ['kill pve1', 2, 'as pve2', CONFIRM, 1];
const ON_PVE2 = ['expect running web on pve2', 'expect running db on pve2'];
const BY_PHONE = ['press /Review/', 1, 'press /cord is pulled/', 1];

test('after a reboot, a node that last had quorum alone offers a button at once', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE });
  await play(...FAILOVER, 'kill pve2', 'revive pve2', 'wait 100s', 1, ...BY_PHONE, ...ON_PVE2);
  await play('expect phone /pve2 has started CT 102 .db. and CT 1000101/');
});

test('a node that boots alone sends one alarm, after its API has started', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE });
  await play(...FAILOVER, 'kill pve2', 'revive pve2');
  const { received } = play.stage.ntfy;
  await play(1, 'kill pve2', 'wait 15m', 'revive pve2');
  received.length = 0;
  await play(3, ...BY_PHONE);
  assert.match(received[0]?.title ?? '', /cannot start without pve1/);
  assert.doesNotMatch(received.map(({ message }) => message).join(), /data loss/);
  assert.ok(received.some(({ title }) => title.startsWith('pve2 has started its guests')));
});

const MOMENTS = {
  'the backup': 'POST.*vzdump.*1000101',
  ...(!SOAK
    ? {}
    : {
        'the shutdown': 'POST.*1000101.status.shutdown',
        'the restore': 'POST .nodes.pve1.lxc .*vmid=101 ',
        'the start': 'POST .nodes.pve1.lxc.101.status.start',
      }),
};
for (const [moment, request] of Object.entries(MOMENTS))
  for (const [when, steps] of Object.entries({
    'by phone': BY_PHONE,
    'hours later': ['wait 9h', 1, CONFIRM],
  }))
    test(`a failback's target fails during ${moment}, and one confirmation ${when} starts the copy`, async (t) => {
      const play = await clusterOf(t, 2, { to: PHONE });
      await play(
        ...FAILOVER,
        'revive pve1',
        2,
        `after /${request}/: kill pve1`,
        'run failback web --yes --original-vmid',
      );
      await play('expect said /has lost quorum/', 'expect not said /nothing was changed/');
      await play(2, ...steps, ...ON_PVE2, 'expect no error of web');
      // A copy that may have served for hours is replaced by the failback's backup.
      await play(
        `expect onboot ${moment === 'the start' && when === 'hours later' ? 3_000_101 : 1_000_101} on`,
      );
      await play('revive pve1', 2, ...ON_PVE2);
    });

test('with two votes on the failed node, doctor predicts the refusal, whose steps recover the guest', async (t) => {
  const play = await clusterOf(t, 2, { votes: 2 });
  await play(
    'as pve2',
    'expect audit web stays-down',
    'expect audit db by-hand',
    'run doctor',
    'expect said /quorum_votes/',
  );
  await play('kill pve1', 3, 'expect mail /unplug pve1.* then run `pvecm expected 1` on pve2/', CONFIRM);
  await play('expect exit 4', 'expect said /pvecm expected 1/', 'expect 0 calls of /lower-votes/');
  await play('pvecm expected 1 on pve2', 'wait 5s', CONFIRM, ...ON_PVE2);
});
