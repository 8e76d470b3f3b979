/** An alert arrives although the quorum comes and goes, and a failing service does not flood the phone. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf, PHONE } from './cluster.ts';

const BUTTONLESS = PHONE.replace('true', 'false');

for (const [name, meanwhile] of Object.entries({
  'after it has responded to one poll': [1, 'wait 30s', 'kill pve1'],
  'before the alert reaches the shared outbox': ['wait 55s', 'kill pve1'],
  'while the alert waits in the shared outbox': [
    'wait 55s',
    'as pve2',
    'run check-and-failover db',
    'kill pve1',
  ],
}))
  test(`a node that fails again ${name} is reported`, async (t) => {
    const play = await clusterOf(t, 2, { to: BUTTONLESS });
    await play('ntfy answers 503', 'kill pve1', 3, 'revive pve1', ...meanwhile, 3, 'ntfy answers 200', 6);
    assert.match(play.stage.ntfy.received.map(({ message }) => message).join(), /failover --node pve1/);
  });

test('of a guest that is failing repeatedly, only a lasting outage is reported, and its end', async (t) => {
  const play = await clusterOf(t, 2);
  const [DOWN, UP] = ['at 10.0.0.101:80 refused', 'at 10.0.0.101:80 lab'];
  const subjects = (): string[] => play.stage.mails.splice(0).map(({ subject }) => subject);
  await play(DOWN, 4, UP, 2, DOWN, 4, UP, 2, DOWN, 4, UP, 2);
  assert.ok(play.stage.machines.state('pve1').needs['again web']?.toldAt != null);
  assert.notDeepEqual(subjects(), []);
  await play(DOWN, 4, UP, 2, DOWN, 4);
  assert.deepEqual(subjects(), []);
  await play(13, UP, 2);
  assert.match(subjects().join('\n'), /^.*web is down.*\n.*web is up.*$/);
});
