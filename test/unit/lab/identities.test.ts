import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list } from '../../support/lab/world.ts';
import { backupOf, vmWorld } from './vm-world.ts';

const UID = 'a'.repeat(20);

test('on 9.3 a restore adopts an unused uid, and overwrites another guest only with the override', async () => {
  const bench = new Bench({
    world: vmWorld({ running: false, config: { meta: `rtime=1,uid=${UID}` } }, { version: '9.3.1' }),
  });
  const archive = await backupOf(bench, 201);
  const restore = async (vmid: number, more = {}): Promise<string> =>
    (await bench.task('pve1', 'POST', '/nodes/pve1/qemu', { vmid, archive, ...more })).exitstatus;
  const uidOf = async (vmid: number): Promise<unknown> =>
    list(await bench.data('pve1', 'GET', '/cluster/resources')).find((row) => row['vmid'] === vmid)?.['uid'];

  await restore(301);
  const own = await uidOf(301);
  assert.match(String(own), /^[a-z2-7]{20}$/);
  assert.notEqual(own, UID);
  assert.equal(await restore(201, { force: 1 }), 'OK');
  assert.match(await restore(301, { force: 1 }), /^backup belongs to another guest/);
  assert.equal(await restore(301, { force: 1, 'allow-identity-mismatch': 1 }), 'OK');
  assert.equal(await uidOf(301), own);

  await bench.task('pve1', 'DELETE', '/nodes/pve1/qemu/201');
  await restore(302);
  assert.equal(await uidOf(302), UID);
});
