/** Tests the lab's mutual pair, in which a variable chooses the node that runs a command. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { proxwarden, told } from '../support/e2e/stage.ts';
import { freeBase, temporaryFolder } from '../support/lab/sockets.ts';

test("in the lab's mutual pair, each node has its own instance, which fails with it", async (t) => {
  const on = (node: string, line: string) =>
    proxwarden(line.split(' '), { env: { PROXWARDEN_INVENTORY: dir, PROXWARDEN_LAB_NODE: node } });
  t.after(() => on('pve1', 'lab down'));
  const dir = join(await temporaryFolder(t), 'mutual');
  const up = await on('', `lab up --background --mutual --speed 20 --port-base ${await freeBase()}`);
  assert.match(up.stdout, /export PROXWARDEN_LAB_NODE=pve2/, told(up));
  assert.equal((await on('pve1', 'check-and-failover')).code, 0);
  const doctor = await on('pve2', 'doctor --verbose');
  assert.equal(doctor.code, 0, told(doctor));
  assert.match(doctor.stdout, /state\/pve2/);
  assert.equal((await on('pve2', 'check-and-failover')).code, 0);
  assert.match(told(await on('pve2', 'status --inventory elsewhere')), /applies only to the lab/);
  await on('pve2', 'lab kill pve1');
  assert.match(told(await on('pve1', 'status')), /pve1 is off, so it runs no commands/);
  assert.match(told(await on('pve2', 'failover web --dry-run')), /fence pve1, then restore .* on pve2/);
});
