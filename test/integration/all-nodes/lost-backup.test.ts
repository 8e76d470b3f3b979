/** A node fails while ProxWarden backs up its guest. Every way to the failover works at the first attempt. */

import { test, type TestContext } from 'node:test';
import { clusterOf, PHONE, type Play } from './cluster.ts';

const ON_PVE2 = ['expect running web on pve2', 'expect answers web'];
const AT_TERMINAL = ['as pve2', 'answer yes', 'run failover --node pve1', 'expect exit 0'];
const BY_PHONE = ['press /Review/', 1, 'press /cord is pulled/', 2];

/** The backup of web takes several minutes. */
function cluster(t: TestContext, size: number, options: Parameters<typeof clusterOf>[2] = {}): Promise<Play> {
  const containers = [
    { vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'], usedMiB: 3000, diskMiB: 8192 },
    { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
  ];
  return clusterOf(t, size, { to: PHONE, ...options, world: { containers, throughputMiB: 100 } });
}

/** `host` runs the backup. */
const failureDuringBackup = (host: string): string[] => [
  `as ${host}`,
  'after /POST .*vzdump/: in 5s: kill pve1',
  'run backup web &',
  'wait 20s',
];

for (const size of [2, 3])
  for (const [way, steps] of Object.entries({ terminal: AT_TERMINAL, phone: BY_PHONE }))
    test(`the ${way} recovers the guest in a cluster of ${size}`, async (t) => {
      const play = await cluster(t, size);
      await play(...failureDuringBackup('pve1'), 4, ...steps, ...ON_PVE2);
    });

for (const host of ['pve1', 'pve3'])
  test(`a failover by name need not wait for a poll, with the backup's process on ${host}`, async (t) => {
    const play = await cluster(t, 3);
    await play(...failureDuringBackup(host), 'as pve2', 'run failover web --confirm-off pve1 --yes');
    await play('expect exit 0', ...ON_PVE2);
  });

for (const host of ['pve1', 'pve3'])
  test(`automatic failover is not delayed, with the backup's process on ${host}`, async (t) => {
    const play = await cluster(t, 3, { failover: ', auto: true, proof: offline-accepted' });
    await play(...failureDuringBackup(host));
    await play('cron on pve2, 5 times', 'wait 1m', ...ON_PVE2);
  });

test('a backup on a node that is online still refuses a failover, and completes', async (t) => {
  const play = await cluster(t, 3);
  await play('as pve1', 'run backup web &', 'wait 5s', 'as pve2', 'run failover web --yes');
  await play('expect said /is in progress/', 'join', 'expect 2 archives of 101 on nas');
});

for (const [way, steps] of Object.entries({ terminal: AT_TERMINAL, phone: BY_PHONE }))
  test(`the ${way} recovers a guest whose node fails during the backup after its move`, async (t) => {
    const play = await cluster(t, 2);
    await play(
      'as pve1',
      'after /POST .*pve1.vzdump/: in 1s: kill pve1',
      'run failover db --planned --yes',
      4,
    );
    await play(...steps, 'expect running db on pve2', ...ON_PVE2);
  });
