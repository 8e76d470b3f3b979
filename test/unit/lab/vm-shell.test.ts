/** Tests the effect of ProxWarden's scripts on virtual machines, for root at a node's shell. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import type { ShellCommand } from '../../../lib/model/runtime.ts';
import { Bench, record } from '../../support/lab/world.ts';
import { backupOf, VM, vmWorld } from './vm-world.ts';

const CONFIG = 'nodes/pve1/qemu-server/201.conf';
type Quick = Exclude<ShellCommand, { kind: 'pct' }>;

async function ordered(bench: Bench, node: string, order: Quick): Promise<string> {
  const result = await bench.clock.run(bench.lab.shell(node, order));
  return result.kind === 'ended' ? result.output : result.why;
}

test('a VM’s config can be read and its onboot written, even while its node is down', async () => {
  const bench = new Bench({ world: vmWorld() });
  assert.equal(await ordered(bench, 'pve1', { kind: 'list-onboot' }), 'CT 101 (dns)\nVM 201 (home)');
  bench.lab.kill('pve1');
  await bench.clock.advance(20_000);
  const read = await ordered(bench, 'pve2', { kind: 'read-config', path: CONFIG });
  const text = read.slice(read.indexOf('\n') + 1);
  assert.match(text, /^name: home$/m);
  const sha1 = createHash('sha1').update(text).digest('hex');
  const order: Quick = { kind: 'set-onboot', path: CONFIG, sha1, onboot: false, note: '' };
  assert.equal(await ordered(bench, 'pve2', order), '');
  bench.lab.revive('pve1');
  await bench.clock.advance(120_000);
  assert.deepEqual(
    bench.runs().filter((one) => one.startsWith('pve1')),
    ['pve1/101'],
  );
});

test('the lock of a killed backup is removed, so the VM can be stopped', async () => {
  const bench = new Bench({ world: vmWorld({ running: false, diskMiB: 4096 }) });
  await bench.data('pve1', 'POST', '/nodes/pve1/vzdump', { vmid: 201, storage: 'nas' });
  await bench.clock.advance(10_000);
  const unlock: Quick = { kind: 'unlock', vmid: 201 };
  assert.equal(await ordered(bench, 'pve1', unlock), 'a backup is running on pve1');
  bench.lab.killWorker('vzdump', 201);
  assert.equal(await ordered(bench, 'pve1', unlock), '');
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/stop`)).exitstatus, 'OK');
});

test('the leftover of an interrupted restore is deleted with its disks, but a complete VM is not', async () => {
  const bench = new Bench({ world: vmWorld({ diskMiB: 4096 }) });
  const archive = await backupOf(bench, 201);
  await bench.data('pve2', 'POST', '/nodes/pve2/qemu', { vmid: 1201, archive, storage: 'local' });
  await bench.clock.advance(5_000);
  const discard: Quick = { kind: 'discard-restore', vmid: 1201 };
  assert.match(await ordered(bench, 'pve2', discard), /the restore of VM 1201 is still running/);
  bench.lab.killWorker('qmrestore', 1201);
  assert.equal(bench.lab.volumes('pve2', 1201).length, 1);
  assert.equal(await ordered(bench, 'pve2', discard), '');
  assert.deepEqual(bench.lab.volumes('pve2', 1201), []);
  assert.match(await ordered(bench, 'pve1', { ...discard, vmid: 201 }), /is not a partial restore/);
});

test('a new VM has an empty disk; a failed creation leaves nothing, and a killed worker leaves a lock and the disk', async () => {
  const bench = new Bench({ world: vmWorld() });
  const path = '/nodes/pve2/qemu';
  const refused = await bench.call('pve2', 'POST', path, { vmid: 900, scsi0: 'nas:0.01' });
  assert.equal(refused.status, 400);
  assert.deepEqual(bench.lab.volumes('pve2', 900), []);
  const given = { name: 'small', net0: 'virtio,bridge=vmbr0,link_down=1', scsi0: 'local:0.0078125' };
  assert.equal((await bench.task('pve2', 'POST', path, { vmid: 900, ...given })).exitstatus, 'OK');
  const config = record(await bench.data('pve2', 'GET', `${path}/900/config`));
  assert.equal(config['scsi0'], 'local:900/vm-900-disk-0.raw,size=8M');
  assert.match(String(config['net0']), /^virtio=BC:24:11:\S+,bridge=vmbr0,link_down=1$/);
  const again = await bench.call('pve1', 'POST', '/nodes/pve1/qemu', { vmid: 900, ...given });
  assert.equal(again.statusText, "unable to create VM 900 - VM 900 already exists on node 'pve2'");

  await bench.data('pve2', 'POST', path, { vmid: 901, ...given });
  bench.lab.killWorker('qmcreate', 901);
  assert.equal(record(await bench.data('pve2', 'GET', `${path}/901/config`))['lock'], 'create');
  assert.equal(await ordered(bench, 'pve2', { kind: 'discard-restore', vmid: 901 }), '');
  assert.deepEqual(bench.lab.volumes('pve2', 901), []);
});
