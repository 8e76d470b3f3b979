import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Stage } from '../../support/harness/stage.ts';
import { clusterOf, PHONE } from './cluster.ts';

const HUNG = '999 times /storage.nas.content/ waits 90s';

/** The warnings of the daily check, with a question mark if they are unknown. */
function warnings(stage: Stage): string[] {
  return (stage.state().ahead?.found ?? []).map(({ key, isUnknown }) =>
    isUnknown === true ? `${key}?` : key,
  );
}

test('one node asks a hung storage once, and reports it as not verified if that lasts', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE });
  const { stage } = play;
  await play('wait 25h', HUNG, 'expect at most 9999 reads', 1, 'wait 1m', 'expect 1 reads of /nas.content/');
  assert.deepEqual(warnings(stage), []);
  await play('wait 10m', 1);
  assert.deepEqual(warnings(stage), ['unverified']);
  // A storage that is only slow would not prevent a failover.
  await play('no faults', '999 times /storage.nas.content/ waits 20s', 'wait 10m', 1);
  assert.deepEqual(warnings(stage), []);
});

test('a warning outlasts a failed read, and ends soon after its repair or with `doctor`', async (t) => {
  const play = await clusterOf(t, 2, { to: PHONE });
  const { stage } = play;
  await play('wait 50h', 'as pve1', 'run report --format html', 'expect said /class="incident warn"/', 1);
  assert.deepEqual(warnings(stage), ['backup']);
  await play('always /storage.nas.content/ answers 500 got timeout', 'wait 5m', 1, 'run doctor');
  assert.deepEqual(warnings(stage), ['backup?']);
  await play('no faults', 'back up 101 on nas', 'wait 5m', 1);
  assert.deepEqual(
    stage.state().ahead?.found.map(({ guests }) => guests),
    [['db']],
  );
  await play('back up 102 on nas', 'run doctor', 'run status', 'expect not said /proxwarden backup/');
  assert.deepEqual(warnings(stage), []);
});

test('doctor advises no installation for a node that is only offline', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve2', 'wait 5m', 'pvecm expected 1 on pve1', 'as pve1', 'cron');
  await play('expect finding node-offline', 'expect no finding runner-alone');
});

test('cleanup does not take a failed listing for a lack of backups', async (t) => {
  const play = await clusterOf(t, 2);
  await play('as pve2', 'run failover web --planned --yes', HUNG, 'run cleanup web --now');
  await play(
    'expect said /cannot list the backups on nas/',
    'expect not said /no usable backup/',
    'expect copies web 2',
  );
});

test('status on the other nodes shows a node that has left the quorum, and advises no failback', async (t) => {
  const play = await clusterOf(t, 3);
  const advice = 'said /proxwarden failback/';
  await play(
    'as pve3',
    'run failover web --planned --to pve2 --yes',
    1,
    'as pve3',
    'run status',
    `expect ${advice}`,
  );
  for (const node of ['pve1', 'pve2']) {
    await play(`link of ${node} cut`, 2, 'as pve3', 'run status');
    await play(
      `expect said /${node} +online .* no quorum/`,
      `expect not ${advice}`,
      `link of ${node} mended`,
      1,
    );
  }
});

for (const size of [2, 3])
  test(`the first of ${size} nodes to poll after a network outage expects the others, but not forever`, async (t) => {
    const play = await clusterOf(t, size, { to: PHONE });
    const links = (state: string) => ['pve1', 'pve2'].map((node) => `link of ${node} ${state}`);
    await play(...links('cut'), 'wait 25h', 'cron on pve1, 5 times', 'join', ...links('mended'), 'wait 20s');
    await play('as pve1', 'cron');
    assert.deepEqual(play.stage.state().ahead?.ifNodeDies, { web: 'by-hand', db: 'by-hand' });
    await play('wait 10m', 'cron', 'expect audit web stays-down');
  });
