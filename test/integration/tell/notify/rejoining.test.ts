/** Alerts that nodes could not send without quorum, on three nodes as `init` leaves them. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Home } from '../../../faults/random/default-setup/home.ts';

const home = new Home({ topology: 'on-three', alerts: 'buttons', job: 'all guests', isLarge: false });
before(() => home.init());
after(() => home.stage.close());

/** The titles of that many runs on these nodes. */
async function poll(nodes: string, times: number): Promise<string[]> {
  const start = home.inbox.length;
  await home.step(`cron on ${nodes}, ${times} times`, 'join');
  return home.inbox.slice(start).map(({ title }) => title);
}

test('the phone gets no echo of a pause, but an alert if it is forgotten', async () => {
  const start = home.inbox.length;
  await home.step('run pause');
  assert.deepEqual([home.inbox.slice(start), await poll('pve1', 2)], [[], []]);
  await home.step('wait 10m');
  assert.deepEqual(await poll('pve1', 1), ['ProxWarden is paused, no guest is protected']);
  await home.step('run unpause');
  assert.deepEqual(await poll('pve1 pve2 pve3', 1), ['Resolved: ProxWarden is no longer paused']);
});

test('a node that has booted sends its earlier alarm only if the quorum does not follow', async () => {
  await home.step('ntfy answers 503', 'kill pve1', 'kill pve2');
  await poll('pve3', 3);
  await home.step('kill pve3', 'wait 10m', 'ntfy answers 200', 'revive pve3', 'wait 30s');
  assert.deepEqual(await poll('pve3', 1), []);
  assert.deepEqual(await poll('pve3', 3), ['pve3 has no quorum']);
});
