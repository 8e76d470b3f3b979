/** A cluster of two without a third machine: the confirmation, its refusals, and every boot order after a failover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf, PHONE } from './cluster.ts';

const WITHOUT_PVE1 = 'run failover --node pve1 --confirm-off pve1';
const WITHOUT_PVE2 = 'run failover --node pve2 --confirm-off pve2';
const FAILOVER = ['kill pve1', 3, 'as pve2', WITHOUT_PVE1, 'expect exit 0', 1];
const POWER_CUT = [...FAILOVER, 'kill pve2', 'wait 10m'];
const ON_PVE2 = ['expect running web on pve2', 'expect running db on pve2'];
const NOT_LOWERED = 'expect 0 calls of /lower-votes/';

test('one alert and one answer recover the guests, also after a day, and they return', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 4, 'expect mail /web[^]*unplug.*`proxwarden failover --node pve1` on pve2/');
  await play('expect subjects pve1 is down', 'as pve2', 'run status', 'expect said /pve1 +offline/');
  await play('wait 25h', 1, 'expect no calls', 'expect subjects pve1 is down');
  await play(
    'answer yes',
    'run failover --node pve1',
    'expect exit 0',
    ...ON_PVE2,
    'expect mail /was down for (25 h|1 d)/',
  );
  await play('expect onboot 101 off', 'expect 0 calls of /cluster.ha/', 'revive pve1', 4, ...ON_PVE2);
  await play(
    'as pve1',
    'run failback web --keep-original --yes',
    'expect running web on pve1',
    'expect no data destroyed',
  );
});

test('a poll between the lowering of the votes and the failover does not repeat the alert', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 5, 'after /SHELL lower-votes/: runners on pve2 sleep 70s', `${WITHOUT_PVE1} &`, 4);
  await play(...ON_PVE2, 'expect subjects pve1 is down | up again');
});

test('an alert gets its all-clear although the shared state was lost', async (t) => {
  const play = await clusterOf(t, 2);
  await play('break web', 4, 'expect subjects web', 'lose state.json.gz', 'fix web', 3);
  assert.match(play.stage.mails.map(({ subject, text }) => `${subject} ${text}`).join(), /Resolved: web/);
});

test('the phone confirms', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE });
  await play('kill pve1', 4, 'press /Review/', 1, NOT_LOWERED, 'press /cord is pulled/', 2, ...ON_PVE2);
});

test('the remaining node answers a press at once, also within the grace period', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE, defaults: 'nodeGrace: 10m' });
  await play(
    'kill pve1',
    4,
    'as pve2',
    'run check-and-failover --detach --for 55s --every 10s &',
    'wait 12s',
  );
  await play(
    'press /Review/',
    'wait 9s',
    'expect phone /Fail over from/',
    'press /cord is pulled/',
    'wait 2s',
  );
  await play('expect phone /request accepted/', 'join', 1, ...ON_PVE2);
});

for (const [more, outcome] of [
  ['', 'by-hand'],
  ['lowerVotes: after-fence', 'by-hand'],
  ['lowerVotes: never', 'stays-down'],
] as const)
  test(`audit predicts what happens with "${more}"`, async (t) => {
    const play = await clusterOf(t, 2, { more });
    for (const node of ['pve1', 'pve2']) await play(`as ${node}`, `expect audit web ${outcome}`);
    await play('kill pve1', 4, NOT_LOWERED, WITHOUT_PVE1);
    await play(...(outcome === 'by-hand' ? ON_PVE2 : ['expect said /lowerVotes: never/', NOT_LOWERED]));
  });

const REFUSALS = {
  'there is no confirmation': [
    'kill pve1',
    2,
    'run failover --node pve1 --yes',
    'expect said /--confirm-off/',
  ],
  'the answer is no': ['kill pve1', 2, 'answer no', 'run failover --node pve1', 'expect exit 2'],
  'it is a dry run': ['kill pve1', 2, `${WITHOUT_PVE1} --dry-run`, 'expect said /lower the expected votes/'],
  'ProxWarden is paused': ['run pause', 'kill pve1', 2, WITHOUT_PVE1, 'expect said /--despite-pause/'],
  'a guest responds': [
    'kill pve1',
    2,
    'at 10.0.0.101:80 ok',
    WITHOUT_PVE1,
    'expect said /web on pve1 has responded/',
  ],
  'this node is disconnected': ['cut pve2', 2, WITHOUT_PVE1, 'expect said /canaries/'],
  'the nodes are partitioned': [
    'link of pve1 cut',
    4,
    'expect 2 mails of /Check the network between the nodes/',
    'expect 0 mails of /unplug/',
    WITHOUT_PVE1,
    'expect said /pve1 has responded[^]*To continue without pve1, unplug/',
  ],
};
for (const [name, steps] of Object.entries(REFUSALS))
  test(`the votes stay if ${name}`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(...steps, 1, NOT_LOWERED);
  });

test('while the canaries are down, only an answer at a terminal confirms', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE });
  await play('kill pve1', 'canary 10.0.0.1:53 down', 'canary 10.0.0.9:8007 down', 4, 'expect buttons none');
  await play(`${WITHOUT_PVE1} --yes`, 'expect said /canaries[^]*at a terminal/');
  await play('answer no', WITHOUT_PVE1, 'expect exit 2', NOT_LOWERED);
  await play('answer yes', 'run failover --node pve1', 'expect exit 0', ...ON_PVE2);
});

for (const when of ['before', 'after'])
  test(`the command can be repeated if it is killed ${when} it lowers the votes`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(
      'kill pve1',
      2,
      `${when} /SHELL lower-votes/: runner dies`,
      WITHOUT_PVE1,
      'expect exit killed',
    );
    await play(2, 'expect nothing runs of web', WITHOUT_PVE1, ...ON_PVE2);
  });

test('after a power cut that kills one node, the other asks at a terminal whether that has run alone', async (t) => {
  const play = await clusterOf(t, 2);
  await play(
    'kill pve1',
    'kill pve2',
    'wait 10m',
    'revive pve2',
    5,
    'expect subjects db, web and node pve1 are down',
  );
  await play(`${WITHOUT_PVE1} --yes`, 'expect said /at a terminal/');
  await play(
    'answer yes',
    WITHOUT_PVE1,
    'expect said /without quorum, do not count[^]*power on pve1/',
    NOT_LOWERED,
  );
  await play('answer no', WITHOUT_PVE1, 'expect said /starts CT 102 .db./', 2, ...ON_PVE2);
});

const ORDERS = {
  together: ['revive pve1', 'revive pve2'],
  'with the outdated one first': ['revive pve1', 5, 'expect nothing runs of web', 'revive pve2'],
  'with the outdated one last': ['revive pve2', 5, 'revive pve1'],
  'after the outdated one was on and off again': [
    'revive pve1',
    5,
    'kill pve1',
    'revive pve2',
    1,
    'revive pve1',
  ],
};
for (const [name, steps] of Object.entries(ORDERS))
  test(`after a failover, the nodes boot ${name}`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(...POWER_CUT, ...steps, 5, ...ON_PVE2, 'expect 0 mails of /shared state/');
    await play('as pve1', 'run status', 'expect exit 0', 'expect not said /quorum|outdated/');
  });

test('the node that last had quorum alone starts its guests after the usual confirmation', async (t) => {
  const play = await clusterOf(t, 2);
  await play(
    ...POWER_CUT,
    'revive pve2',
    1,
    'expect nothing runs of web',
    WITHOUT_PVE1,
    'expect exit 0',
    2,
    ...ON_PVE2,
  );
});

for (const [name, steps] of Object.entries({
  "the failover's backup": POWER_CUT,
  "a job's backup": [
    'fill nas',
    ...FAILOVER.slice(0, -2),
    'drain nas',
    'back up 1000101 on nas',
    'kill pve2',
  ],
}))
  test(`${name} shows that the node that boots alone is outdated`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(
      ...steps,
      'revive pve1',
      5,
      'expect mail /pve1 is outdated/',
      'expect 0 mails of /--node pve2/',
    );
    await play(WITHOUT_PVE2, 'expect said /power on pve2/', 'expect 1 calls of /lower-votes/');
  });

test('without its backups, the outdated node still has to ask', async (t) => {
  const play = await clusterOf(t, 2);
  await play(...POWER_CUT, 'unmount nas', 'revive pve1', 4, WITHOUT_PVE2, 'expect said /cannot be listed/');
  await play('expect said /at a terminal/', 'expect nothing runs of web');
});

const FORCED = [...POWER_CUT, 'revive pve1', 'wait 1m', 'pvecm expected 1 on pve1', 'wait 1m', 'as pve1'];

test('a manual `pvecm expected 1` on the outdated node is detected, and a named guest can be recovered', async (t) => {
  const play = await clusterOf(t, 2);
  await play(
    ...FORCED,
    WITHOUT_PVE2,
    'expect exit 4',
    'expect said /power on pve2/',
    // The alert waits 30 s for the other guests of the node.
    2,
    'expect mail /missed the failover of web/',
    'expect nothing runs of web',
    'expect 0 mails of /no backup job/',
  );
  await play('run failover web --confirm-off pve2', 'expect exit 0', 'expect running web on pve1');
  await play(1, WITHOUT_PVE2, 'expect running db on pve1');
});

test('a copy gets its lost config back, and the operator chooses between it and an original that has served', async (t) => {
  const play = await clusterOf(t, 2);
  await play(...FORCED, 'unmount nas', 1, 'wait 1h', 'mount nas', 'revive pve2', 'wait 2m', 3);
  await play('expect 1 mails of /put back the config of CT 1000101/', 'expect running web on pve1');
  await play('as pve1', 'run status', 'expect said /adopt web/', 'expect onboot 1000101 off');
});
