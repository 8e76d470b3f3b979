/** Tests guests that shut down slowly or not at all, sleep, or start without a task. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, list, record, WORLD } from '../../support/lab/world.ts';
import { VM, vmWorld } from './vm-world.ts';

const CT = '/nodes/pve1/lxc/101';
const GUESTS = [
  { path: CT, vmid: 101, world: WORLD, error: 'container did not stop' },
  { path: VM, vmid: 201, world: vmWorld({ agent: false }), error: 'VM quit/powerdown failed - got timeout' },
];

function stateOf({ lab }: Bench, vmid: number): string {
  const copy = lab.running().find((each) => each.vmid === vmid);
  return copy === undefined ? 'off' : copy.services.every(({ up }) => up) ? 'serving' : 'silent';
}

function nameOf({ lab }: Bench, vmid: number): string {
  return lab.running().find((each) => each.vmid === vmid)?.hostname ?? '';
}

for (const { path, vmid, world, error } of GUESTS)
  for (const [habit, states] of [
    [{ takesMs: 300_000 }, ['silent', 'off']],
    [{ takesMs: 300_000, keepsServing: true }, ['serving', 'off']],
    [{ takesMs: Infinity }, ['serving', 'serving']],
  ] as const)
    test(`${path} is ${states.join(', and later ')} after its shutdown task has given up`, async () => {
      const bench = new Bench({ world });
      bench.lab.setShutdown(nameOf(bench, vmid), habit);
      assert.equal((await bench.task('pve1', 'POST', `${path}/status/shutdown`)).exitstatus, error);
      const atTaskEnd = stateOf(bench, vmid);
      await bench.clock.advance(300_000);
      assert.deepEqual([atTaskEnd, stateOf(bench, vmid)], states);
    });

test('the shutdown task of a VM with a guest agent waits for minutes', async () => {
  const bench = new Bench({ world: vmWorld({ agent: true, shutdownSeconds: 420 }) });
  assert.equal((await bench.task('pve1', 'POST', `${VM}/status/shutdown`)).exitstatus, 'OK');
  assert.equal(stateOf(bench, 201), 'off');
});

test('a stop ends a slow shutdown, which does not reach the next boot', async () => {
  const bench = new Bench({ world: vmWorld({ agent: false, shutdownSeconds: 300 }) });
  for (const verb of ['shutdown', 'stop', 'start']) await bench.task('pve1', 'POST', `${VM}/status/${verb}`);
  await bench.clock.advance(300_000);
  assert.equal(stateOf(bench, 201), 'serving');
});

test('a sleeping VM is reported as running, refuses a shutdown, and wakes with resume', async () => {
  const bench = new Bench({ world: vmWorld() });
  bench.lab.fallAsleep(201);
  const { status, qmpstatus } = record(await bench.data('pve1', 'GET', `${VM}/status/current`));
  assert.deepEqual([status, qmpstatus, stateOf(bench, 201)], ['running', 'suspended', 'silent']);
  assert.equal((await bench.call('pve1', 'POST', `${VM}/status/shutdown`)).status, 500);
  await bench.task('pve1', 'POST', `${VM}/status/resume`);
  assert.equal(stateOf(bench, 201), 'serving');
});

test('lxc-start logs no task', async () => {
  const bench = new Bench({ world: WORLD });
  bench.lab.crash(101);
  bench.lab.startWithoutTask(101);
  assert.equal(stateOf(bench, 101), 'serving');
  assert.deepEqual(list(await bench.data('pve1', 'GET', '/nodes/pve1/tasks?vmid=101&source=all')), []);
});
