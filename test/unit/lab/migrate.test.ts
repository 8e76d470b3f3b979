import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record } from '../../support/lab/world.ts';
import { VM, vmWorld } from './vm-world.ts';

const CT = '/nodes/pve1/lxc/101';

test('a container is migrated with a restart: its config and its disk move, and the target has the start task', async () => {
  const bench = new Bench();
  const { exitstatus, upid } = await bench.task('pve1', 'POST', `${CT}/migrate`, {
    target: 'pve3',
    restart: 1,
  });
  assert.equal(exitstatus, 'OK');
  assert.match(upid, /^UPID:pve1:.*:vzmigrate:101:/);
  assert.deepEqual(bench.runs(), ['pve2/102', 'pve3/101', 'pve3/103']);
  assert.deepEqual([bench.lab.volumes('pve1', 101).length, bench.lab.volumes('pve3', 101).length], [0, 1]);
  assert.equal(record(await bench.data('pve1', 'GET', '/nodes/pve3/lxc/101/config'))['lock'], undefined);
  const tasks = list(await bench.data('pve1', 'GET', '/nodes/pve3/tasks', { vmid: 101 }));
  assert.deepEqual(
    tasks.map((task) => task['type']),
    ['vzstart'],
  );
});

test('a running guest is not migrated without restart or online', async () => {
  const bench = new Bench({ world: vmWorld() });
  assert.equal(
    (await bench.task('pve1', 'POST', `${CT}/migrate`, { target: 'pve3' })).exitstatus,
    'migration aborted',
  );
  const refused = await bench.call('pve1', 'POST', `${VM}/migrate`, { target: 'pve3' });
  assert.equal(refused.statusText, "can't migrate running VM without --online");
});

test('a VM is migrated online: the target shows its interface before it has the config, and it never runs twice', async () => {
  const bench = new Bench({ world: vmWorld() });
  await bench.data('pve1', 'POST', `${VM}/migrate`, { target: 'pve3', online: 1, 'with-local-disks': 1 });
  await bench.clock.advance(5_000);
  const netstat = list(await bench.data('pve1', 'GET', '/nodes/pve3/netstat'));
  assert.ok(netstat.some((one) => String(one['vmid']) === '201'));
  assert.equal(record(await bench.data('pve1', 'GET', `${VM}/config`))['lock'], 'migrate');
  assert.ok(bench.runs().includes('pve1/201'));
  await bench.clock.advance(30_000);
  assert.deepEqual(
    bench.runs().filter((one) => one.endsWith('/201')),
    ['pve3/201'],
  );
  assert.deepEqual(bench.lab.violations, []);
});

test('a container is started on its source again when the target fails during the migration', async () => {
  const bench = new Bench();
  await bench.data('pve1', 'POST', `${CT}/migrate`, { target: 'pve3', restart: 1 });
  await bench.clock.advance(5_000);
  bench.lab.kill('pve3');
  await bench.clock.advance(60_000);
  assert.deepEqual(bench.runs(), ['pve1/101', 'pve2/102']);
  assert.equal(record(await bench.data('pve1', 'GET', `${CT}/config`))['lock'], undefined);
});
