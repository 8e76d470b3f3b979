/** Tests the checks before the deletion of a copy that was never started, or whose restore was interrupted. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { hasOwnVmid, removePartialVm } from '../../../../lib/act/copy/remove.ts';
import type { OperationContext } from '../../../../lib/act/operation/steps.ts';
import { containerOf } from '../../../support/decide/parts.ts';
import { WorldFile, worldOf } from '../../../support/harness/world.ts';
import { COPY, destroy, restored, step, stoppedOriginal } from '../../rules/stage.ts';
import { ActEnvironment } from '../environment.ts';

test('a copy is kept once the journal has requested its start, whatever its notes say', async (t) => {
  const bench = stoppedOriginal(t);
  const context = await restored(bench);
  context.op.data.startAsked = true;
  await assert.rejects(step(bench, context, destroy), /its start was already requested/);
  assert.deepEqual(bench.pve.writes, []);
});

test('a copy is kept if an operator has started it and stopped it again', async (t) => {
  const bench = stoppedOriginal(t);
  const context = await restored(bench);
  await bench.run(bench.pve.startByHand(COPY.vmid));
  await bench.run(bench.pve.stopByHand(COPY.vmid));
  await assert.rejects(step(bench, context, destroy), /the changes since it was restored \(task vzstart\)/);
  assert.deepEqual(bench.pve.writes, []);
});

test('the protection that a copy has from its backup does not keep it', async (t) => {
  const bench = stoppedOriginal(t);
  const context = await restored(bench);
  bench.pve.edit(COPY.vmid, { protection: '1' });
  await step(bench, context, destroy);
  assert.deepEqual(bench.pve.vmids(), [101]);
});

test('the deletion of a copy that does not exist is skipped', async (t) => {
  const bench = stoppedOriginal(t);
  const context = bench.operation();
  await step(bench, context, destroy);
  assert.deepEqual([context.op.steps.at(-1)?.result, bench.pve.writes], ['skipped', []]);
});

test('a guest’s vmid is its own only in its home cluster', () => {
  const isOwn = (cluster: string): boolean => hasOwnVmid({ guest: containerOf() }, { cluster, vmid: 101 });
  assert.deepEqual([isOwn('home'), isOwn('attic')], [true, false]);
});

const WITH_VM = worldOf(
  WorldFile.parse({
    pve: 8,
    vms: [{ vmid: 201, name: 'nas', node: 'pve1' }],
    backups: [{ vmid: 201, age: '1h' }],
  }),
);
const PARTIAL = { cluster: 'home', node: 'pve2', vmid: 301, type: 'qemu' } as const;

/** VM 301 is being restored on pve2, and has its disk. The protected guest's own vmid is `vmid`. */
async function restoring(t: TestContext, vmid: number): Promise<ActEnvironment> {
  const bench = new ActEnvironment(t, { vmid }, undefined, WITH_VM);
  bench.openShells();
  const archive = bench.pve.status().backups[0]?.volid ?? '';
  await bench.run(bench.pve.admin('POST', '/nodes/pve2/qemu', { vmid: '301', archive, storage: 'local' }));
  for (let left = 100; left > 0 && bench.pve.volumes('pve2', 301).length === 0; left -= 1)
    await bench.clock.advance(50);
  assert.equal(bench.pve.volumes('pve2', 301).length, 1);
  return bench;
}

async function removePartial(bench: ActEnvironment): Promise<OperationContext> {
  const context = bench.operation({ type: 'qemu' });
  await step(bench, context, (c, record) => removePartialVm(c, record, PARTIAL));
  return context;
}

test('a VM is not deleted while its restore is running', async (t) => {
  const bench = await restoring(t, 201);
  await assert.rejects(removePartial(bench), /VM 301 is still being restored on pve2/);
  assert.deepEqual([bench.pve.writes, bench.shells], [[], []]);
});

test('a root shell deletes the disks that a killed restore has left', async (t) => {
  const bench = await restoring(t, 201);
  bench.pve.killWorker('qmrestore', 301);
  const { op } = await removePartial(bench);
  assert.deepEqual([bench.pve.volumes('pve2', 301), op.data.disksLeftBy], [[], undefined]);
});

test('on the guest’s own vmid, such disks are only named, since others there may have unique data', async (t) => {
  const bench = await restoring(t, 301);
  bench.pve.killWorker('qmrestore', 301);
  const { op } = await removePartial(bench);
  assert.deepEqual([bench.shells, bench.pve.volumes('pve2', 301).length, op.data.disksLeftBy], [[], 1, 301]);
});
