/** A standby is used, or its owner is told; and it keeps no guest down. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const inventory = (standby: string): string => `
cluster: home
api:
  endpoints: [https://10.0.0.11:8006, https://10.0.0.12:8006, https://10.0.0.13:8006]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
notify: { to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }] }
nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] }, pve3: { fence: [manual] } }
defaults:
  backup: { storage: nas, maxAge: 7d }
  failover: { auto: false, restoreStorage: local }
containers:
  web: { vmid: 101, nodes: [pve2], standby: ${standby}, checks: [http: 'http://10.0.0.101/'] }
  db: { vmid: 102, nodes: [pve2], checks: [http: 'http://10.0.0.102/'] }
`;

const OUTAGE = ['kill pve1', 'cron 4'];
const FAILOVER = 'run failover --node pve1 --confirm-off pve1 --yes';

function guest(vmid: number, name: string, node: string, mib: number): object {
  return { vmid, name, node, diskMiB: mib, usedMiB: mib, serves: [`http 10.0.0.${vmid}:80`] };
}

async function play(world: object, steps: readonly string[], standby = '{ node: pve2 }'): Promise<string[]> {
  const stage = new Stage(
    WorldFile.parse({
      storages: [
        { id: 'local', content: ['rootdir', 'images'], sizeMiB: 1000 },
        { id: 'nas', content: ['backup'], shared: true },
      ],
      containers: [guest(101, 'web', 'pve1', 200), guest(102, 'db', 'pve3', 100)],
      backups: [101, 102].map((vmid) => ({ vmid, age: '4h' })),
      drills: true,
      ...world,
    }),
    { inventory: inventory(standby) },
  );
  try {
    for (const step of steps) {
      await carryOut(stage, step);
      stage.check();
    }
    return stage.mails.map(({ subject }) => subject);
  } catch (error) {
    throw new Error(`${String(error).slice(0, 300)}\n${stage.finish().slice(-2500)}`, { cause: error });
  } finally {
    stage.close();
  }
}

for (const [whose, node, dbMiB] of [
  ['a guest of the failed node', 'pve1', 550],
  ['a running guest', 'pve3', 750],
] as const)
  test(`a refusal names the unused standby of ${whose}, and deleting it helps`, async () => {
    await play({ containers: [guest(101, 'web', node, 200), guest(102, 'db', 'pve1', dbMiB)] }, [
      'cron 2',
      'back up 101 on nas',
      ...OUTAGE,
      FAILOVER,
      'expect said /proxwarden standby drop web/',
      'expect exit 4',
      'run standby drop web',
      FAILOVER,
      'expect running db on pve2',
      'expect answers web',
    ]);
  });

test('a refusal also names a standby that a backup has locked', async () => {
  await play({ containers: [guest(101, 'web', 'pve3', 200), guest(102, 'db', 'pve1', 750)] }, [
    'cron 2',
    ...OUTAGE,
    'api PUT /nodes/pve2/lxc/999100101/config lock=backup',
    FAILOVER,
    'expect said /`proxwarden standby drop web`.* run `proxwarden failover db`/',
  ]);
});

for (const [which, node, dbMiB] of [
  ['that the failover uses', 'pve1', 720],
  ['that frees too little', 'pve3', 930],
] as const)
  test(`a refusal does not name a standby ${which}`, async () => {
    await play({ containers: [guest(101, 'web', node, 200), guest(102, 'db', 'pve1', dbMiB)] }, [
      'cron 2',
      ...OUTAGE,
      FAILOVER,
      'expect nothing runs of db',
      'expect not said /standby drop/',
    ]);
  });

test('a large standby catches up after one extra backup, and takes over two days later', async () => {
  const world = {
    storages: [
      { id: 'local', content: ['rootdir', 'images'], sizeMiB: 200_000 },
      { id: 'nas', content: ['backup'], shared: true, sizeMiB: 500_000 },
    ],
    containers: [guest(101, 'web', 'pve1', 30_000), guest(102, 'db', 'pve3', 100)],
    throughputMiB: 3000,
  };
  // From noon until after the nightly backup at 02:00.
  const night = ['wait 12h', 'cron 2', 'wait 2h', 'back up 101 on nas', 'cron 2'];
  await play(world, [
    'cron 2',
    'back up 101 on nas',
    'cron 2',
    ...night,
    'wait 10h',
    'cron 2',
    ...night,
    ...OUTAGE,
    FAILOVER,
    'expect running web on pve2',
    'expect 0 calls of /^POST .*vmid=1000101/',
  ]);
});

test('a failover stops the restore of a refresh whose process has died', async () => {
  await play({ throughputMiB: 0.4 }, [
    'run check',
    'in 10s: runner dies',
    'run standby refresh web',
    'kill pve1',
    'wait 3m',
    FAILOVER,
    'expect 1 calls of /^DELETE .*tasks.*999100101/',
    'expect running web on pve2',
    'cron 2',
    'expect finding restore-left',
  ]);
});

test('a job that includes the standbys alerts, and doctor names their backups', async () => {
  const subjects = await play({ jobs: [{ id: 'nightly' }] }, [
    'cron 2',
    'back up 999100101 on nas',
    'expect finding standby-archives',
    'wait 23h',
    'cron',
    'wait 1h',
    'cron 2',
    'expect mail /--exclude 999100101,999200101,999300101/',
  ]);
  assert.match(subjects.join(), /a backup job includes the standbys/);
});

test('the backups of a standby that had taken over are not offered for deletion', async () => {
  await play({ jobs: [{ id: 'nightly' }] }, [
    'cron 2',
    ...OUTAGE,
    FAILOVER,
    'back up 999100101 on nas',
    'stop 999100101 by hand',
    'wait 1m',
    'expect no finding standby-archives',
  ]);
});

test('a standby that cannot be created alerts within a day', async () => {
  const subjects = await play(
    { jobs: [{ id: 'nightly', vmids: [101, 102] }] },
    ['cron 2', 'wait 23h', 'cron', 'wait 1h', 'cron 2', 'expect mail /standby: off/'],
    '{ node: pve2, maxDailyWrites: 1MiB }',
  );
  assert.match(subjects.join(), /no current standby for web/);
});
