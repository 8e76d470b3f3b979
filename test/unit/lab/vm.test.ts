/** Tests virtual machines as a real cluster has them: where they are like containers, and where not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record } from '../../support/lab/world.ts';
import { backupOf, VM, vmWorld } from './vm-world.ts';

test('a VM appears in lists, and has a status and a config', async () => {
  const bench = new Bench({ world: vmWorld({ agent: true }) });
  const all = list(await bench.data('pve1', 'GET', '/cluster/resources', { type: 'vm' }));
  assert.deepEqual(
    all.map(({ id, type, name, status }) => [id, type, name, status]),
    [
      ['lxc/101', 'lxc', 'dns', 'running'],
      ['lxc/102', 'lxc', 'web', 'running'],
      ['lxc/103', 'lxc', 'silent', 'running'],
      ['qemu/201', 'qemu', 'home', 'running'],
      ['qemu/202', 'qemu', 'router', 'stopped'],
    ],
  );
  const status = record(await bench.data('pve1', 'GET', `${VM}/status/current`));
  assert.deepEqual(
    [status['status'], status['qmpstatus'], status['agent'], status['ha']],
    ['running', 'running', 1, { managed: 0 }],
  );
  const config = record(await bench.data('pve1', 'GET', `${VM}/config`));
  assert.equal(config['net0'], 'virtio=BC:24:11:00:00:C9,bridge=vmbr0');
  assert.equal(config['description'], 'guest 201');
  const netstat = list(await bench.data('pve1', 'GET', '/nodes/pve1/netstat'));
  assert.deepEqual(
    netstat.map(({ vmid }) => vmid),
    ['101', '201'],
  );
  assert.deepEqual(
    list(await bench.data('pve1', 'GET', '/nodes/pve1/qemu')).map(({ vmid }) => vmid),
    [201],
  );
});

test('a vmid belongs to one guest, whatever its kind; each kind has its own path', async () => {
  const bench = new Bench({ world: vmWorld() });
  const wrong = await bench.call('pve1', 'GET', '/nodes/pve1/lxc/201/config');
  assert.equal(wrong.statusText, "Configuration file 'nodes/pve1/lxc/201.conf' does not exist");
  const taken = await bench.call('pve1', 'POST', '/nodes/pve1/lxc', {
    vmid: 201,
    ostemplate: await backupOf(bench, 101),
    restore: 1,
  });
  assert.equal(taken.statusText, "VM 201 already exists on node 'pve1'");
  const other = await bench.call('pve1', 'POST', '/nodes/pve1/qemu', {
    vmid: 101,
    archive: await backupOf(bench, 201),
  });
  assert.equal(other.statusText, "unable to restore VM 101 - CT 101 already exists on node 'pve1'");
});

test('start, stop, shutdown, reboot and reset each have their own task type', async () => {
  const bench = new Bench({ world: vmWorld() });
  for (const [verb, runs] of [
    ['shutdown', false],
    ['start', true],
    ['reset', true],
    ['reboot', true],
    ['stop', false],
    ['stop', false],
  ] as const) {
    // After a stop, a start keeps the config locked for a while. Another test is about that.
    await bench.clock.advance(60_000);
    const { exitstatus, upid } = await bench.task('pve1', 'POST', `${VM}/status/${verb}`);
    assert.equal(exitstatus, 'OK', verb);
    assert.equal(upid.split(':')[5], `qm${verb}`);
    assert.equal(bench.runs().includes('pve1/201'), runs, verb);
  }
});

test('a VM can be backed up and restored on another node', async () => {
  const bench = new Bench({ world: vmWorld() });
  const { exitstatus, log } = await bench.task('pve1', 'POST', '/nodes/pve1/vzdump', {
    vmid: 201,
    storage: 'nas',
    compress: 'zstd',
    'notes-template': 'by {{guestname}}',
  });
  assert.equal(exitstatus, 'OK', log.join('\n'));
  const volid =
    /creating vzdump archive '\/mnt\/pve\/nas\/dump\/(vzdump-qemu-201-[\d_-]+\.vma\.zst)'/.exec(
      log.join('\n'),
    )?.[1] ?? '';
  const entries = list(await bench.data('pve1', 'GET', '/nodes/pve1/storage/nas/content', { vmid: 201 }));
  const made = entries.find((entry) => entry['volid'] === `nas:backup/${volid}`);
  assert.deepEqual([made?.['subtype'], made?.['format'], made?.['notes']], ['qemu', 'vma.zst', 'by home']);
  const restored = await bench.task('pve2', 'POST', '/nodes/pve2/qemu', {
    vmid: 1201,
    archive: `nas:backup/${volid}`,
    storage: 'local',
    name: 'copy',
    onboot: 0,
    net0: 'virtio=BC:24:11:00:00:C9,bridge=vmbr0,link_down=1',
  });
  assert.equal(restored.exitstatus, 'OK', restored.log.join('\n'));
  const config = record(await bench.data('pve2', 'GET', '/nodes/pve2/qemu/1201/config'));
  const { name, onboot, net0, scsi0, tags, description } = config;
  assert.deepEqual(
    { name, onboot, net0, scsi0, tags, description },
    {
      name: 'copy',
      onboot: 0,
      net0: 'virtio=BC:24:11:00:00:C9,bridge=vmbr0,link_down=1',
      scsi0: 'local:1201/vm-1201-disk-0.raw,size=1G',
      tags: 'prod',
      description: 'guest 201',
    },
  );
  assert.equal((await bench.task('pve2', 'POST', '/nodes/pve2/qemu/1201/status/start')).exitstatus, 'OK');
  assert.deepEqual(bench.lab.violations, [], 'its link is down');
  await bench.clock.advance(60_000);
  assert.equal((await bench.task('pve2', 'POST', '/nodes/pve2/qemu/1201/status/stop')).exitstatus, 'OK');
  assert.equal((await bench.task('pve2', 'DELETE', '/nodes/pve2/qemu/1201')).exitstatus, 'OK');
  assert.deepEqual(bench.lab.volumes('pve2', 1201), []);
});

test('VMs start again when their failed node returns, unless they have an autostart block', async () => {
  const world = vmWorld();
  const vms = [
    ...(world.vms ?? []),
    { vmid: 203, node: 'pve3', hostname: 'guarded', running: true, onboot: true },
  ];
  const bench = new Bench({
    world: {
      ...world,
      vms: [...vms, { vmid: 204, node: 'pve3', hostname: 'free', running: true, onboot: true }],
    },
  });
  bench.lab.kill('pve3');
  await bench.clock.advance(60_000);
  const ha = '/cluster/ha';
  await bench.data('pve1', 'POST', `${ha}/resources`, { sid: 'vm:203', state: 'ignored' });
  await bench.data('pve1', 'POST', `${ha}/rules`, {
    rule: 'guard',
    type: 'node-affinity',
    strict: 1,
    nodes: 'pve3',
    resources: 'vm:203',
  });
  await bench.data('pve1', 'PUT', `${ha}/resources/vm:203`, { state: 'disabled' });
  await bench.clock.advance(120_000);
  bench.lab.revive('pve3');
  await bench.clock.advance(120_000);
  assert.deepEqual(
    bench.runs().filter((one) => one.startsWith('pve3')),
    ['pve3/204'],
  );
  const config = await bench.call('pve1', 'PUT', '/nodes/pve3/qemu/203/config', { onboot: 0 });
  assert.equal(config.status, 200);
});
