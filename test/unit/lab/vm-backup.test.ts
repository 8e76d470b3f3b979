/** Tests the backup of a stopped VM. QEMU runs for it without a guest, so the VM looks as if it ran. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record } from '../../support/lab/world.ts';
import { backupOf, VM, vmWorld } from './vm-world.ts';

const SAVE = { vmid: 201, storage: 'nas' };

async function statusOf(bench: Bench): Promise<unknown[]> {
  const { status, qmpstatus, lock } = record(await bench.data('pve1', 'GET', `${VM}/status/current`));
  return [status, qmpstatus, lock];
}

/** A stopped VM in the middle of its backup. */
async function beingSaved(): Promise<{ bench: Bench; upid: string }> {
  const bench = new Bench({ world: vmWorld({ running: false, diskMiB: 4096 }) });
  const upid = String(await bench.data('pve1', 'POST', '/nodes/pve1/vzdump', SAVE));
  await bench.clock.advance(10_000);
  return { bench, upid };
}

test('a stopped VM is reported as running during its backup, and has an interface', async () => {
  const { bench } = await beingSaved();
  assert.deepEqual(await statusOf(bench), ['running', 'prelaunch', 'backup']);
  const netstat = list(await bench.data('pve1', 'GET', '/nodes/pve1/netstat'));
  assert.ok(netstat.some(({ vmid }) => vmid === '201'));
  assert.deepEqual(bench.runs().includes('pve1/201'), false, 'no guest runs');
  const stop = await bench.task('pve1', 'POST', `${VM}/status/stop`);
  assert.equal(stop.exitstatus, 'VM is locked (backup)');
  await bench.clock.advance(60_000);
  assert.deepEqual(await statusOf(bench), ['stopped', 'stopped', undefined]);
});

test('a start during the backup succeeds, and the guest keeps running', async () => {
  const { bench, upid } = await beingSaved();
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/start`)).exitstatus, 'OK');
  assert.ok(bench.runs().includes('pve1/201'));
  await bench.clock.advance(60_000);
  assert.deepEqual(await statusOf(bench), ['running', 'running', undefined]);
  const log = list(await bench.data('pve1', 'GET', `/nodes/pve1/tasks/${encodeURIComponent(upid)}/log`));
  assert.ok(log.some(({ t }) => String(t).includes("kvm status changed after backup ('running')")));
});

test('a stopped backup leaves the VM unchanged', async () => {
  const { bench, upid } = await beingSaved();
  const task = `/nodes/pve1/tasks/${encodeURIComponent(upid)}`;
  await bench.data('pve1', 'DELETE', task);
  assert.equal(
    record(await bench.data('pve1', 'GET', `${task}/status`))['exitstatus'],
    'interrupted by signal',
  );
  assert.deepEqual(await statusOf(bench), ['stopped', 'stopped', undefined]);
});

test('a killed worker leaves the VM reported as running until root unlocks it', async () => {
  const { bench } = await beingSaved();
  bench.lab.killWorker('vzdump', 201);
  await bench.clock.advance(600_000);
  assert.deepEqual(await statusOf(bench), ['running', 'prelaunch', 'backup']);
  for (const verb of ['stop', 'shutdown'])
    assert.equal(
      (await bench.task('pve1', 'POST', `${VM}/status/${verb}`)).exitstatus,
      'VM is locked (backup)',
    );
  const next = await bench.task('pve1', 'POST', '/nodes/pve1/vzdump', { ...SAVE, lockwait: 0 });
  assert.ok(next.log.includes('ERROR: Backup of VM 201 failed - VM is locked (backup)'), next.log.join('\n'));
  await bench.lab.unlockByHand(201);
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/stop`)).exitstatus, 'OK');
  assert.deepEqual(await statusOf(bench), ['stopped', 'stopped', undefined]);
});

test('a config that QEMU cannot start breaks the backup of a stopped VM, but not of a running one', async () => {
  const config = { ide2: 'local:iso/gone.iso,media=cdrom', machine: 'pc-q35-11.0' };
  const stopped = new Bench({ world: vmWorld({ running: false, config }) });
  const failed = await stopped.task('pve1', 'POST', '/nodes/pve1/vzdump', SAVE);
  assert.match(
    failed.log.join('\n'),
    /ERROR: Backup of VM 201 failed - Installed QEMU version '10\.2\.2' is too old/,
  );
  assert.deepEqual(await statusOf(stopped), ['stopped', 'stopped', undefined]);
  const running = new Bench({ world: vmWorld({ config }) });
  assert.equal((await running.task('pve1', 'POST', '/nodes/pve1/vzdump', SAVE)).exitstatus, 'OK');
});

test('mode stop shuts the guest down, and backs it up while it runs again', async () => {
  const obeys = new Bench({ world: vmWorld() });
  const { exitstatus, log } = await obeys.task('pve1', 'POST', '/nodes/pve1/vzdump', {
    ...SAVE,
    mode: 'stop',
  });
  assert.equal(exitstatus, 'OK');
  assert.ok(log.some((line) => /^INFO: resuming VM again after \d+ seconds$/.test(line)));
  assert.deepEqual(await statusOf(obeys), ['running', 'running', undefined]);
  const deaf = new Bench({ world: vmWorld({ ignoresPowerButton: true }) });
  const refused = await deaf.task('pve1', 'POST', '/nodes/pve1/vzdump', { ...SAVE, mode: 'stop' });
  assert.equal(refused.exitstatus, 'job errors');
  assert.deepEqual(await statusOf(deaf), ['running', 'running', undefined]);
});

const PBS = { id: 'pbs', type: 'pbs', path: '', content: ['backup'] };

test('a backup server stores a snapshot of type vm, from which a copy can be restored', async () => {
  const world = vmWorld({ diskMiB: 4096 });
  const bench = new Bench({ world: { ...world, storages: [...world.storages, PBS] } });
  const saved = await bench.task('pve1', 'POST', '/nodes/pve1/vzdump', { vmid: 201, storage: 'pbs' });
  assert.equal(saved.exitstatus, 'OK');
  const [entry] = list(await bench.data('pve1', 'GET', '/nodes/pve1/storage/pbs/content', { vmid: 201 }));
  assert.match(String(entry?.['volid']), /^pbs:backup\/vm\/201\/\d{4}-/);
  assert.deepEqual([entry?.['format'], entry?.['subtype']], ['pbs-vm', 'qemu']);
  const archive = String(entry?.['volid']);
  const copy = { vmid: 1201, archive, storage: 'local' };
  const upid = String(await bench.data('pve2', 'POST', '/nodes/pve2/qemu', copy));
  await bench.clock.advance(10_000);
  const config = record(await bench.data('pve2', 'GET', '/nodes/pve2/qemu/1201/config'));
  assert.equal(config['lock'], 'create', 'while the task runs');
  await bench.clock.advance(60_000);
  const task = await bench.data('pve2', 'GET', `/nodes/pve2/tasks/${encodeURIComponent(upid)}/status`);
  assert.equal(record(task)['exitstatus'], 'OK');
  bench.lab.storages.spoilChunk(archive, 'missing');
  const broken = await bench.task('pve2', 'POST', '/nodes/pve2/qemu', { ...copy, force: 1 });
  assert.match(broken.exitstatus, /^command '\/usr\/bin\/pbs-restore .* failed: exit code 255$/);
  const left = record(await bench.data('pve2', 'GET', '/nodes/pve2/qemu/1201/config'));
  assert.deepEqual([left['memory'], left['lock'], left['scsi0']], ['128', undefined, undefined]);
});

test('extractconfig shows the archived config with a map of its drives', async () => {
  const config = { scsi1: 'local:201/vm-201-disk-1.raw,backup=0,size=8G', unused0: 'local:201/old.raw' };
  const bench = new Bench({ world: vmWorld({ config }) });
  const volume = await backupOf(bench, 201);
  const text = String(await bench.data('pve1', 'GET', '/nodes/pve1/vzdump/extractconfig', { volume }));
  assert.match(text, /^scsi1: local:201\/vm-201-disk-1\.raw,backup=0,size=8G$/m);
  assert.doesNotMatch(text, /unused0|^lock/m);
  assert.match(text, /\n#qmdump#map:scsi0:drive-scsi0:local:raw:\n$/);
});
