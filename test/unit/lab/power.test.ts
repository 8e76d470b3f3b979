import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record, WORLD } from '../../support/lab/world.ts';

async function tasksOf(bench: Bench, node: string): Promise<string[]> {
  const entries = list(await bench.data('pve2', 'GET', `/nodes/${node}/tasks`, { source: 'all' }));
  return entries.map((entry) => `${String(entry['type'])} ${String(entry['id'])} ${String(entry['user'])}`);
}

function told(bench: Bench): string[] {
  return bench.lab.events.map((event) => event.text);
}

test('a shutdown runs stopall as root@pam and a vzshutdown per container, then stops the API and powers off', async () => {
  const bench = new Bench();
  const from = bench.clock.now();
  await bench.data('pve1', 'POST', '/nodes/pve1/status', { command: 'shutdown' });
  assert.equal(bench.clock.now(), from, 'the response comes at once');
  await bench.clock.advanceTo(from + 10_000);
  assert.deepEqual(await tasksOf(bench, 'pve1'), ['vzshutdown 101 root@pam', 'stopall  root@pam']);
  assert.deepEqual(bench.runs(), ['pve2/102', 'pve3/103']);
  await bench.clock.advanceTo(from + 16_000);
  const refused = await bench.call('pve2', 'GET', '/nodes/pve1/status');
  assert.deepEqual([refused.status, refused.statusText], [595, 'Connection refused']);
  await bench.clock.advanceTo(from + 120_000);
  assert.deepEqual(told(bench), [
    'node pve1: shutdown by API',
    'pve1: CT 101 (dns) shut down by root@pam',
    'node pve1: API down',
    'node pve1: power lost',
    'node pve1: offline for the others',
  ]);
});

test('a manual reboot shuts the node down, brings it back in 30 s, and starts guests with onboot', async () => {
  const bench = new Bench();
  bench.lab.reboot('pve1');
  await bench.clock.advance(60_000);
  assert.deepEqual(bench.runs(), ['pve1/101', 'pve2/102', 'pve3/103']);
  assert.deepEqual(await tasksOf(bench, 'pve1'), [
    'vzstart 101 root@pam',
    'startall  root@pam',
    'vzshutdown 101 root@pam',
    'stopall  root@pam',
  ]);
});

test('a node that fails while shutting down for a reboot stays off', async () => {
  const bench = new Bench();
  bench.lab.reboot('pve1');
  await bench.clock.advance(10_000);
  bench.lab.kill('pve1');
  await bench.clock.advance(60_000);
  assert.equal(bench.lab.status().nodes[0]?.power, 'off');
  bench.lab.shutdown('pve1');
  assert.ok(
    !told(bench).some((text) => text.startsWith('node pve1: shutdown by ')),
    'a node that is off cannot be shut down',
  );
});

test('a membership change does not bring back the API of a node that is shutting down', async () => {
  const bench = new Bench();
  bench.lab.shutdown('pve1');
  bench.lab.cut('pve3');
  await bench.clock.advance(15_500);
  bench.lab.mendNetwork('pve3');
  await bench.clock.advance(4_000);
  assert.equal(bench.lab.status().nodes[0]?.api, false);
});

test('a container that is shutting down cannot be changed or stopped, unless the stop overrules the shutdown', async () => {
  const containers = WORLD.containers.map((guest) => ({ ...guest, shutdownSeconds: 600 }));
  const bench = new Bench({ world: { ...WORLD, containers } });
  const CT = '/nodes/pve1/lxc/101';
  const upid = String(
    await bench.data('pve1', 'POST', `${CT}/status/shutdown`, { timeout: 60, forceStop: 1 }),
  );
  await bench.clock.advance(1_000);
  const problem = "can't lock file '/run/lock/lxc/pve-config-101.lock' - got timeout";
  assert.equal((await bench.task('pve1', 'POST', `${CT}/status/stop`)).exitstatus, problem);
  assert.equal((await bench.call('pve1', 'PUT', `${CT}/config`, { onboot: 0 })).statusText, problem);
  const stop = await bench.task('pve1', 'POST', `${CT}/status/stop`, { 'overrule-shutdown': 1 });
  assert.deepEqual([stop.exitstatus, stop.log[0]], ['OK', `overruled vzshutdown tasks: ${upid}`]);
  const task = await bench.data('pve1', 'GET', `/nodes/pve1/tasks/${encodeURIComponent(upid)}/status`);
  assert.equal(record(task)['exitstatus'], 'received interrupt');
});
