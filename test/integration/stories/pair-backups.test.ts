/** Tests the backups that the remaining node of a pair makes while the node that keeps its backups is down. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playSteps, type StoryStep } from '../../support/harness/one-guest.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { Stage } from '../../support/harness/stage.ts';
import type { ClusterFile } from '../../support/harness/world.ts';

const SCENARIO = loadScenario('mutual-plain');
const MAIL =
  "notify: { to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }] }\n";
const BOTH = ['cron on pve1 pve2', 'join'];
const FAILOVER = [
  ...BOTH,
  'kill pve1',
  'cron on pve2, 3 times',
  'join',
  'as pve2',
  'run fence confirm pve1',
  'cron',
];
/** Each poll starts one backup at most. */
const POLLS = ['cron', 'join', 'wait 11m', 'cron', 'join', 'cron', 'join', 'cron', 'join'];
const [HOUR, DAY] = [
  ['wait 1h', ...POLLS],
  ['wait 24h', ...POLLS],
];

function play(steps: readonly StoryStep[], edit = (text: string): string => text): Promise<void> {
  const inventory = edit(`${MAIL}${SCENARIO.inventory}`);
  return playSteps(new Stage(SCENARIO.world, { inventory }), steps);
}

/** Asserts how many backups of web's copy and of db the server on pve2 has. */
function onSurvivor(...expected: readonly number[]): StoryStep {
  return ({ labs }) => {
    const own = labs.of('pve2').storages.archives.filter(({ volid }) => volid.startsWith('pbs2:'));
    assert.deepEqual(
      [10_000_101, 102].map((id) => own.filter(({ vmid }) => vmid === id).length),
      expected,
    );
  };
}

test('each guest of the remaining node gets a backup per night, until the other node is back', () =>
  play([
    ...FAILOVER,
    onSurvivor(1, 0),
    ...HOUR,
    onSurvivor(1, 1),
    ...DAY,
    ...DAY,
    onSurvivor(3, 3),
    'expect 0 calls of /status.(stop|shutdown)/',
    'revive pve1',
    'wait 5m',
    ...BOTH,
    ...DAY,
    ...DAY,
    onSurvivor(3, 3),
  ]));

test('a short outage causes no backup', () =>
  play([
    ...BOTH,
    'kill pve1',
    'as pve2',
    ...POLLS,
    'revive pve1',
    'wait 5m',
    ...BOTH,
    ...HOUR,
    onSurvivor(0, 0),
  ]));

test('a guest that a backup would stop gets an alert with the command instead', () =>
  play(
    [
      ...FAILOVER,
      ...HOUR,
      onSurvivor(1, 0),
      'expect 1 mails of /`proxwarden backup db`, which stops the guest/',
    ],
    (text) => text.replace('storage: [pbs1, pbs2] }', 'storage: [pbs1, pbs2], mode: stop }'),
  ));

for (const storage of ['pbs2', 'local'])
  test(`no backup takes the reserve of ${storage}, and an alert says so`, () =>
    play([
      ...FAILOVER,
      ({ labs }) => {
        Object.assign(labs.of('pve2').storages.demand(storage, 'pve2'), { otherMiB: 102_400 * 0.9 });
      },
      ...HOUR,
      'cron',
      onSurvivor(1, 0),
      `expect 1 mails of /does not fit on ${storage}/`,
    ]));

test('the root shell guards the system disk if the token does not see local', () => {
  const onSsd = (cluster: ClusterFile): ClusterFile => ({
    ...cluster,
    storages: cluster.storages.flatMap((storage) =>
      storage.id === 'local'
        ? [
            { ...storage, content: ['iso'] },
            { ...storage, id: 'ssd' },
          ]
        : { ...storage, shared: true },
    ),
    containers: cluster.containers.map((guest) => ({ ...guest, storage: 'ssd' })),
  });
  const others = Object.fromEntries(
    Object.entries(SCENARIO.world.others).map(([name, other]) => [name, onSsd(other)]),
  );
  const inventory = `${MAIL}${SCENARIO.inventory}`
    .replaceAll('restoreStorage: local', 'restoreStorage: ssd')
    .replaceAll('canaries:', 'shell: local\ncanaries:');
  return playSteps(new Stage({ ...SCENARIO.world, ...onSsd(SCENARIO.world), others }, { inventory }), [
    ...FAILOVER,
    ({ labs }) => {
      Object.assign(labs.of('pve2').storages.demand('local', 'pve2'), { otherMiB: 102_400 * 0.9 });
    },
    ...HOUR,
    'cron',
    onSurvivor(1, 0),
    'expect 1 mails of /does not fit on local/',
  ]);
});

test('a third machine makes them too', () => {
  const inventory = SCENARIO.inventory.replace(/^pair:.*\n/m, '');
  return playSteps(new Stage({ ...SCENARIO.world, onNodes: false }, { inventory }), [
    'cron',
    'kill pve1',
    'cron 3',
    ...HOUR,
    ...DAY,
    onSurvivor(0, 2),
  ]);
});
