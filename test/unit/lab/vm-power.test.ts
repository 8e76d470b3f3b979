/** Tests surprising reasons why a VM doesn't start or stop, as measured on real nodes (docs/dev/proxmox.md “Virtual machines”). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record } from '../../support/lab/world.ts';
import { VM, vmWorld } from './vm-world.ts';

async function statusOf(bench: Bench): Promise<Record<string, unknown>> {
  return record(await bench.data('pve1', 'GET', `${VM}/status/current`));
}

test('after a stop and a start the config is locked for half a minute: changes, stops and starts fail', async () => {
  const bench = new Bench({ world: vmWorld() });
  await bench.task('pve1', 'POST', `${VM}/status/stop`);
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/start`)).exitstatus, 'OK');
  const begun = bench.clock.now();
  const problem = "can't lock file '/var/lock/qemu-server/lock-201.conf' - got timeout";
  await bench.clock.advance(1_000);
  assert.equal((await bench.call('pve1', 'PUT', `${VM}/config`, { onboot: 0 })).statusText, problem);
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/stop`)).exitstatus, problem);
  let answer = await bench.call('pve1', 'PUT', `${VM}/config`, { onboot: 0 });
  while (answer.status === 500) answer = await bench.call('pve1', 'PUT', `${VM}/config`, { onboot: 0 });
  assert.equal(answer.status, 200);
  assert.ok(bench.clock.now() - begun < 40_000, 'within 40 s');
});

test('a shutdown that the guest ignores holds the lock until its timeout; a stop may overrule it', async () => {
  const bench = new Bench({ world: vmWorld({ ignoresPowerButton: true }) });
  const upid = String(await bench.data('pve1', 'POST', `${VM}/status/shutdown`, { timeout: 90 }));
  await bench.clock.advance(2_000);
  const plain = await bench.task('pve1', 'POST', `${VM}/status/stop`);
  assert.match(plain.exitstatus, /^can't lock file/);
  const overruling = await bench.task('pve1', 'POST', `${VM}/status/stop`, { 'overrule-shutdown': 1 });
  assert.equal(overruling.exitstatus, 'OK');
  assert.equal(overruling.log[0], `overruled qmshutdown tasks: ${upid}`);
  const task = await bench.data('pve1', 'GET', `/nodes/pve1/tasks/${encodeURIComponent(upid)}/status`);
  assert.equal(record(task)['exitstatus'], 'received interrupt');
  assert.equal((await statusOf(bench))['status'], 'stopped');
});

test('a stop by an ordinary user does not overrule another user’s shutdown', async () => {
  const privileges = { '/': ['Sys.Audit'], '/vms': ['VM.Audit', 'VM.PowerMgmt'] };
  const world = vmWorld({ ignoresPowerButton: true });
  const tokens = [...world.tokens, { id: 'other@pve!cli', secret: 's3cret', privileges }];
  const bench = new Bench({ world: { ...world, tokens } });
  const headers = {
    authorization: 'PVEAPIToken=other@pve!cli=s3cret',
    'content-type': 'application/x-www-form-urlencoded',
  };
  const upid = String(await bench.data('pve1', 'POST', `${VM}/status/shutdown`, { timeout: 90 }));
  const stop = { method: 'POST', path: `/api2/json${VM}/status/stop`, headers, body: 'overrule-shutdown=1' };
  assert.equal((await bench.clock.run(bench.lab.handle('pve1', stop))).status, 200);
  await bench.clock.advance(12_000);
  const task = await bench.data('pve1', 'GET', `/nodes/pve1/tasks/${encodeURIComponent(upid)}/status`);
  assert.equal(record(task)['status'], 'running');
  assert.ok(bench.runs().includes('pve1/201'));
});

test('a stop cannot overrule the shutdown of an HA-managed VM', async () => {
  const bench = new Bench({ world: vmWorld() });
  const enrolled = { sid: 'vm:201', state: 'started' };
  assert.equal((await bench.call('pve1', 'POST', '/cluster/ha/resources', enrolled)).status, 200);
  const refused = await bench.call('pve1', 'POST', `${VM}/status/stop`, { 'overrule-shutdown': 1 });
  assert.equal(refused.status, 400);
  assert.match(refused.body, /Not applicable for HA resources/);
  assert.match(String(await bench.data('pve1', 'POST', `${VM}/status/stop`)), /:hastop:201:/);
});

test('a VM obeys a shutdown only once its OS is up, through the agent or the power button', async () => {
  const shutdown = { timeout: 20 };
  const silent = new Bench({ world: vmWorld({ agent: 'silent', ignoresPowerButton: true }) });
  const refused = await silent.task('pve1', 'POST', `${VM}/status/shutdown`, shutdown);
  assert.equal(refused.exitstatus, 'VM quit/powerdown failed - got timeout');
  assert.match(refused.log[0] ?? '', /^QEMU Guest Agent is not running/);
  assert.deepEqual(silent.runs().includes('pve1/201'), true);
  const forced = await silent.task('pve1', 'POST', `${VM}/status/shutdown`, { ...shutdown, forceStop: 1 });
  assert.equal(forced.exitstatus, 'OK');
  assert.ok(forced.log.includes('VM still running - terminating now with SIGTERM'));

  const agent = new Bench({ world: vmWorld({ agent: true, ignoresPowerButton: true, bootSeconds: 60 }) });
  assert.equal((await agent.task('pve1', 'POST', `${VM}/status/shutdown`, shutdown)).exitstatus, 'OK');
  await agent.clock.advance(60_000);
  await agent.task('pve1', 'POST', `${VM}/status/start`);
  const booting = await agent.task('pve1', 'POST', `${VM}/status/shutdown`, shutdown);
  assert.equal(booting.exitstatus, 'VM quit/powerdown failed - got timeout', 'the VM is still booting');
});

test('a hung QEMU is reported as running after 3 s, and takes 72 s to stop', async () => {
  const bench = new Bench({ world: vmWorld() });
  bench.lab.hangVm(201);
  const asked = bench.clock.now();
  const { status, qmpstatus } = await statusOf(bench);
  assert.deepEqual([status, qmpstatus], ['running', 'running']);
  assert.equal(Math.round((bench.clock.now() - asked) / 1000), 3);
  const begun = bench.clock.now();
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/stop`)).exitstatus, 'OK');
  assert.ok(bench.clock.now() - begun >= 72_000);
});

test('a paused VM is reported as running, and needs resume instead of start', async () => {
  const bench = new Bench({ world: vmWorld() });
  await bench.task('pve1', 'POST', `${VM}/status/suspend`);
  const { status, qmpstatus } = await statusOf(bench);
  assert.deepEqual([status, qmpstatus], ['running', 'paused']);
  assert.equal(bench.lab.running().find(({ vmid }) => vmid === 201)?.services[0]?.up, false);
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/start`)).exitstatus, 'VM 201 already running');
  const shutdown = await bench.call('pve1', 'POST', `${VM}/status/shutdown`);
  assert.equal(shutdown.statusText, 'VM is paused - cannot shutdown');
  await bench.task('pve1', 'POST', `${VM}/status/resume`);
  assert.equal(bench.lab.running().find(({ vmid }) => vmid === 201)?.services[0]?.up, true);
});

test('a hibernated VM is stopped, cannot be backed up, and resumes where it was', async () => {
  const bench = new Bench({ world: vmWorld({ bootSeconds: 300 }) });
  const before = await bench.data('pve1', 'GET', `${VM}/config`);
  await bench.task('pve1', 'POST', `${VM}/status/suspend`, { todisk: 1 });
  const { status, lock } = await statusOf(bench);
  assert.deepEqual([status, lock], ['stopped', 'suspended']);
  const backup = await bench.task('pve1', 'POST', '/nodes/pve1/vzdump', { vmid: 201, storage: 'nas' });
  assert.equal(backup.exitstatus, 'job errors');
  assert.ok(backup.log.includes('ERROR: Backup of VM 201 failed - VM is locked (suspended)'));
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/stop`)).exitstatus, 'OK');
  assert.equal((await statusOf(bench))['lock'], 'suspended', 'a stop changes nothing');
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/start`)).exitstatus, 'OK');
  assert.equal(bench.lab.running().find(({ vmid }) => vmid === 201)?.services[0]?.up, true);
  assert.deepEqual(await bench.data('pve1', 'GET', `${VM}/config`), before);
});

test('a running VM applies hot-pluggable changes at once, and the rest at its next start', async () => {
  const bench = new Bench({ world: vmWorld() });
  await bench.data('pve1', 'PUT', `${VM}/config`, { memory: 2048, onboot: 0 });
  const read = async (query?: Record<string, number>): Promise<unknown> =>
    record(await bench.data('pve1', 'GET', `${VM}/config`, query))['memory'];
  assert.deepEqual([await read(), await read({ current: 1 })], ['2048', '512']);
  const pending = list(await bench.data('pve1', 'GET', `${VM}/pending`));
  assert.deepEqual(
    pending.filter((one) => 'pending' in one),
    [{ key: 'memory', value: '512', pending: '2048' }],
  );
  await bench.task('pve1', 'POST', `${VM}/status/reboot`);
  assert.equal(await read({ current: 1 }), '2048');
});

test('an autostart block stops a VM late, because it requests a shutdown first', async () => {
  const world = vmWorld({ node: 'pve3', ignoresPowerButton: true });
  const bench = new Bench({ world });
  bench.lab.cut('pve3');
  await bench.clock.advance(20_000);
  await bench.data('pve1', 'POST', '/cluster/ha/resources', { sid: 'vm:201', state: 'disabled' });
  await bench.clock.advance(5_000);
  bench.lab.mendNetwork('pve3');
  await bench.clock.advance(40_000);
  assert.ok(bench.runs().includes('pve3/201'));
  await bench.clock.advance(50_000);
  assert.ok(!bench.runs().includes('pve3/201'));
});
