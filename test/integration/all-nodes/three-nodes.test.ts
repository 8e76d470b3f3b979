/** Three nodes that share the state: who notifies, and what a node does without quorum or /etc/pve. */

import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ALL_NODES_DIRS, SHARED_CONFIG } from '../../../lib/system/shared-files.ts';
import { NTFY_HOST, NTFY_TOPIC } from '../../support/harness/ntfy.ts';
import { clusterOf, PHONE } from './cluster.ts';

test('each event of an outage is notified once', async (t) => {
  const play = await clusterOf(t, 3);
  await play('as pve1', 'expect audit web by-hand', 'kill pve1', 6, 'expect subjects pve1 is down');
  await play('run failover --node pve1 --confirm-off pve1', 3, 'expect subjects up again');
  await play('revive pve1', 6, 'expect subjects pve1 is back');
});

for (const [node, guest] of [
  ['pve1', 'web'],
  ['pve2', 'db'],
])
  test(`the buttons work without ${node}`, async (t) => {
    const play = await clusterOf(t, 3, { to: PHONE });
    await play(
      `kill ${node}`,
      5,
      'press /Review/',
      1,
      'press /cord is pulled/',
      2,
      `expect answers ${guest}`,
    );
    await play('expect 1 calls of /status.start/');
  });

test('a stopped service is reported until it polls again, however long that takes', async (t) => {
  const play = await clusterOf(t, 3);
  await play('cron on pve1 pve2, 6 times', 'join', 'expect subjects ProxWarden has stopped on pve3');
  await play('wait 8d', 'cron on pve1 pve2, 2 times', 'join', 'run status', 'expect said /stopped on pve3/');
  await play(2, 'expect 1 mails of /working again on pve3/');
});

test('nodes that poll rarely do not report each other', async (t) => {
  const play = await clusterOf(t, 3);
  await play('wait 10m', 1, 'wait 10m', 1, 'wait 10m', 1, 'expect no mail');
});

test('a node is not reported as stopped for a time in which no node has polled', async (t) => {
  const play = await clusterOf(t, 3);
  await play('cron on pve1 pve2, 2 times', 'join', 'wait 70m', 'cron on pve1 pve2, 1 times', 'join');
  await play(1, 'expect no mail');
});

test('the last node alerts, shows the guests that are down, and changes nothing', async (t) => {
  const play = await clusterOf(t, 3);
  await play(
    'kill pve1',
    'kill pve3',
    4,
    'expect mail /Not responding: web/',
    'expect subjects pve2 has no quorum',
  );
  await play(
    'run status',
    'expect said /pve2 has no quorum/',
    'expect not said /pve1 +online|web .* healthy/',
  );
  await play('run failover --node pve1 --confirm-off pve1', 'expect exit 5', 'expect no calls');
  await play('revive pve1', 'revive pve3', 6, 'expect subjects Resolved');
});

test('an alert that a disconnected node could not send arrives later', async (t) => {
  const play = await clusterOf(t, 3);
  await play('cut pve3', 4, 'expect no mail', 'mend pve3', 3, 'expect 1 mails of /pve3 had no quorum/');
});

test('without /etc/pve, a node alerts with its copy of the inventory and the secrets', async (t) => {
  const play = await clusterOf(t, 3, { to: 'ntfy: { url: env:NTFY_URL }' });
  const { stage } = play;
  const {
    program,
    machines: { clusterFs },
  } = stage;
  const shared = clusterFs?.real('pve1', SHARED_CONFIG);
  assert.ok(shared != null);
  const file = join(shared, 'inventory', 'home.yaml');
  cpSync(join(stage.folder, 'inventory', 'home.yaml'), file);
  writeFileSync(file, readFileSync(file, 'utf8').replace('env:NTFY_URL', `file:${SHARED_CONFIG}/ntfy`));
  writeFileSync(join(shared, 'ntfy'), `http://${NTFY_HOST}/${NTFY_TOPIC}`, { mode: 0o600 });
  stage.program = (run) =>
    program({ ...run, argv: run.argv.with(run.argv.indexOf('--inventory') + 1, ALL_NODES_DIRS.inventory) });
  await play(1);
  clusterFs?.stopped.add('pve3');
  await play(
    3,
    'expect phone /systemctl restart pve-cluster/',
    'run status',
    'expect said /unavailable on pve3/',
  );
  clusterFs?.stopped.clear();
  await play(2, 'expect phone /working normally/', 'expect no calls');
});

test('a node that cannot write its record reports the end of its isolation only once', async (t) => {
  const play = await clusterOf(t, 3);
  await play('link of pve3 cut', 4, 'expect subjects pve3 has no quorum');
  await play('disk full for pve3:/var/lib/', 'link of pve3 mended', 4);
  await play('expect 1 mails of /pve3 has quorum again/');
});

test('an old copy that cannot start requires no action while its node has yet to rejoin', async (t) => {
  const play = await clusterOf(t, 3);
  await play('kill pve1', 4, 'as pve2', 'run failover --node pve1 --confirm-off pve1', 1);
  await play('link of pve1 cut', 'revive pve1', 4, 'expect 0 mails of /is an old copy/');
  await play('link of pve1 mended', 2, 'expect 1 mails of /Do not start the old CT 101/');
});
