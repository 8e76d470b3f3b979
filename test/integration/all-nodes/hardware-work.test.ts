/** The owner migrates guests in Proxmox VE and powers a node off. That raises no false alarm, and each alarm ends. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf, type Play } from './cluster.ts';

/** web has 20 GiB, which explain a migration of 25 minutes. */
function large(throughputMiB: number): { world: object } {
  const containers = [
    { vmid: 101, name: 'web', node: 'pve1', diskMiB: 20_480, usedMiB: 100, serves: ['http 10.0.0.101:80'] },
    { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
  ];
  return { world: { containers, throughputMiB } };
}

const stateOf = ({ stage }: Play) => stage.machines.state('pve2');

test('a container that is stopped for its migration raises no alert', async (t) => {
  const play = await clusterOf(t, 2, large(60));
  await play('migrate 101 to pve2 &', 5);
  const { verdict, down, stoppedByHand } = stateOf(play).containers['web'] ?? assert.fail();
  assert.deepEqual([verdict?.kind, down, stoppedByHand], ['stopped-by-hand', false, null]);
  await play(3, 'expect running web on pve2', 'expect no mail');
});

for (const [event, step, expectation] of [
  ['takes too long', 'wait 25m', 'expect mail /should have ended within 25 min/'],
  ['loses its target', 'kill pve3', 'expect mail /being migrated from pve1, but pve3 is offline/'],
  ['loses its source', 'kill pve1', 'expect mail /failover --node pve1/'],
  ['loses another node', 'kill pve2', 'expect 0 mails of /being migrated/'],
] as const)
  test(`the alerts about a migration that ${event}`, async (t) => {
    const play = await clusterOf(t, 3, large(5));
    await play('migrate 101 to pve3 &', 1, step, 5, expectation, 'expect 0 mails of /pct unlock/');
  });

test('a confirmation that the old node is off settles where a migrated copy is', async (t) => {
  const play = await clusterOf(t, 3);
  await play('as pve2', 'run failover web --planned --to pve3 --yes', 1);
  await play('migrate 1000101 to pve2', 'kill pve3', 2, 'expect mail /fence confirm home.pve3/');
  await play('as pve2', 'answer yes', 'run fence confirm home/pve3', 'expect exit 0', 2, 'wait 1h', 1);
  assert.equal(stateOf(play).needs['container web'], undefined);
  await play('expect running web on pve2', 'expect 0 mails of /lineage line/');
});

const EMPTIED = ['migrate 101 to pve2', 1, 'shutdown pve1', 12, 'expect mail /--node pve1` on pve2/'];
const CONFIRM = ['as pve2', 'run failover --node pve1 --confirm-off pve1', 2];

for (const [situation, steps] of Object.entries({ 'has no quorum': [], 'has quorum alone': CONFIRM }))
  test(`a node without guests is reported back once, if the other ${situation}`, async (t) => {
    const play = await clusterOf(t, 2);
    await play(...EMPTIED, ...steps, 'revive pve1', 5, 'expect 1 mails of /pve1 is back online/');
    assert.deepEqual(stateOf(play).needs, {});
  });

test('the alert of a guest that has crashed without quorum ends too', async (t) => {
  const play = await clusterOf(t, 2);
  await play(
    ...EMPTIED,
    'crash 102',
    2,
    'expect mail /db cannot start without pve1/',
    ...CONFIRM.slice(0, -1),
  );
  await play('start 102 by hand', 3, 'expect 1 mails of /db is up/');
  await play('revive pve1', 4, 'expect 1 mails of /pve1 is back online/');
});

test('the downtime of a failback is announced, and shown in the history', async (t) => {
  const play = await clusterOf(t, 2);
  await play(
    'kill pve1',
    2,
    ...CONFIRM,
    'revive pve1',
    4,
    'expect 1 mails of /failback stops web for about/',
  );
  await play('as pve2', 'run failback web --keep-original --yes', 'run history web');
  await play(String.raw`expect said /failback +done +(\d[^-]*?)?\d+ (s|min) +- +op/`);
});

test('after a reboot of the remaining node, the return of the other is reported once', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 2, ...CONFIRM, 'kill pve2', 'wait 1m', 'revive pve2', 4, 'break db');
  await play('revive pve1', 3, 'fix db', 4, 'expect 1 mails of /pve1 is back online/');
});
