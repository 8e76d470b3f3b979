/** What a cluster of two tells its owner from the alarm to the cleanup. */

import { test } from 'node:test';
import { clusterOf, MAIL, PHONE } from './cluster.ts';

const SLOW_RESTORE = {
  containers: [
    { vmid: 101, name: 'web', node: 'pve1', diskMiB: 3000, serves: ['http 10.0.0.101:80'] },
    { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
  ],
  throughputMiB: 50,
};
const CONFIRM = 'run failover --node pve1 --confirm-off pve1';

test('the alarm states the data loss, from the daily check if the backups cannot be listed', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 3, String.raw`expect mail /loses the changes since \S+ \(1 h \d min ago\)/`);
  await play(
    'revive pve1',
    4,
    'wait 24h',
    2,
    'wait 3h',
    2,
    'always /storage.nas.content/ answers 500 timeout',
  );
  await play(
    'kill pve1',
    3,
    String.raw`expect mail /loses at most the changes since yesterday \S+ \(1 d 4 h ago\)/`,
  );
});

test('no alarm follows the confirmation of the alarm', async (t) => {
  const play = await clusterOf(t, 2, { to: `${PHONE}, ${MAIL}`, world: SLOW_RESTORE });
  await play('kill pve1', 3, 'expect subjects pve1 is down', 'press /Review/', 1, 'press /cord/', 4);
  await play(
    'expect running web on pve2',
    'expect 0 mails of /(is|are) down/',
    'expect mail /web is up again/',
  );
});

test('a confirmed failover that is overdue raises an alarm', async (t) => {
  const play = await clusterOf(t, 2, { world: { ...SLOW_RESTORE, throughputMiB: 4 } });
  await play('kill pve1', 3, 'expect subjects pve1 is down', 'as pve2', `${CONFIRM} &`);
  await play('cron on pve2, 10 times', 'join', 'join', 'expect subjects web is still down | web is up again');
});

for (const [when, steps] of [
  ['after a week', ['wait 5d', 2, 'expect 0 mails of /cleanup web/', 'wait 2d']],
  ['when its storage runs short', ['wait 2h', 2, 'expect 0 mails of /cleanup web/', 'fill nas']],
] as const)
  test(`the archive of a failback gets one reminder ${when}`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(
      'kill pve1',
      3,
      'as pve2',
      CONFIRM,
      1,
      'revive pve1',
      4,
      'run failback web --original-vmid --yes',
      1,
    );
    await play(String.raw`expect mail /web is back on pve1\nNothing to do.*\nnas:backup.vzdump-lxc-101/`);
    await play(...steps, 18, 'wait 8d', 2);
    await play(String.raw`expect 1 mails of /cleanup web --now[^]*takes [\d.]+ .iB on nas/`);
  });
