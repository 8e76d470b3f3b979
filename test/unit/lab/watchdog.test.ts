import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bench, record, WORLD } from '../../support/lab/world.ts';

async function enrol(bench: Bench, vmid: number): Promise<void> {
  await bench.data('pve2', 'POST', '/cluster/ha/resources', { sid: `ct:${vmid}`, state: 'started' });
}

async function lrm(bench: Bench, node: string): Promise<Record<string, unknown>> {
  const said = record(await bench.data('pve2', 'GET', '/cluster/ha/status/manager_status'));
  return record(record(said['lrm_status'])[node]);
}

const events = (bench: Bench): string[] => bench.lab.events.map((e) => e.text);

test('a node with an active LRM that loses quorum resets itself after 66 s, and boots without starting anything', async () => {
  const bench = new Bench();
  await enrol(bench, 101);
  assert.equal((await lrm(bench, 'pve1'))['state'], 'active');
  const cutAt = bench.clock.now();
  bench.lab.cut('pve1');
  await bench.clock.advance(65_000);
  assert.ok(bench.runs().includes('pve1/101'));
  await bench.clock.advance(2_000);
  assert.ok(!bench.runs().includes('pve1/101'));
  const reset = bench.lab.events.find((e) => e.text === 'node pve1: its watchdog resets it');
  assert.equal(reset?.at, cutAt + 66_000);
  await bench.clock.advance(60_000);
  assert.ok(!bench.runs().includes('pve1/101'), 'without quorum the node starts nothing');
});

test('the LRM’s last status keeps its content and its timestamp', async () => {
  const bench = new Bench();
  await enrol(bench, 101);
  bench.lab.cut('pve1');
  const before = await lrm(bench, 'pve1');
  await bench.clock.advance(120_000);
  assert.deepEqual(await lrm(bench, 'pve1'), before);
  assert.deepEqual([before['state'], before['mode']], ['active', 'active']);
  bench.lab.mendNetwork('pve1');
  await bench.clock.advance(60_000);
  assert.notEqual((await lrm(bench, 'pve1'))['timestamp'], before['timestamp']);
});

test('a node does not reset if it has no resources, or regains quorum in time', async () => {
  const bench = new Bench();
  await enrol(bench, 101);
  bench.lab.cut('pve3');
  bench.lab.cut('pve1');
  await bench.clock.advance(50_000);
  bench.lab.mendNetwork('pve1');
  await bench.clock.advance(200_000);
  assert.deepEqual(
    events(bench).filter((text) => text.includes('watchdog')),
    [],
  );
});

test('ten minutes after its last resource is gone the LRM is idle, and no watchdog is armed', async () => {
  const bench = new Bench();
  await enrol(bench, 101);
  await bench.clock.advance(30_000);
  await bench.data('pve2', 'DELETE', '/cluster/ha/resources/ct:101');
  await bench.data('pve2', 'POST', '/cluster/ha/resources', { sid: 'ct:102', state: 'ignored' });
  await bench.clock.advance(590_000);
  assert.equal((await lrm(bench, 'pve1'))['state'], 'active');
  await bench.clock.advance(20_000);
  assert.equal((await lrm(bench, 'pve1'))['state'], 'wait_for_agent_lock');
  bench.lab.cut('pve1');
  await bench.clock.advance(200_000);
  assert.ok(bench.runs().includes('pve1/101'), 'the disconnected node keeps running');
});

test('an autostart block arms the returning node’s watchdog until 10 min after its removal, or until the LRM restarts', async () => {
  for (const restarted of [false, true]) {
    const bench = new Bench({ world: { ...WORLD, version: '9.1.10' } });
    bench.lab.kill('pve1');
    await bench.clock.advance(20_000);
    await bench.data('pve2', 'POST', '/cluster/ha/resources', { sid: 'ct:101', state: 'ignored' });
    const rule = { rule: 'r1', type: 'node-affinity', nodes: 'pve1', resources: 'ct:101', strict: 1 };
    await bench.data('pve2', 'POST', '/cluster/ha/rules', rule);
    await bench.data('pve2', 'PUT', '/cluster/ha/resources/ct:101', { state: 'disabled' });
    await bench.clock.advance(10_000);
    bench.lab.revive('pve1');
    await bench.clock.advance(30_000);
    await bench.data('pve2', 'DELETE', '/cluster/ha/resources/ct:101');
    await bench.clock.advance(300_000);
    assert.equal((await lrm(bench, 'pve1'))['state'], 'active');
    if (restarted) {
      const order = { kind: 'disarm' } as const;
      assert.equal((await bench.lab.shell('pve1', order)).kind, 'ended');
    }
    bench.lab.cut('pve1');
    await bench.clock.advance(80_000);
    const reset = events(bench).includes('node pve1: its watchdog resets it');
    assert.equal(reset, !restarted);
  }
});

test('a shutdown by API stops the guests, the API after 15 s and the node after 20 s, and closes the watchdog', async () => {
  const bench = new Bench();
  await enrol(bench, 101);
  const at = bench.clock.now();
  assert.equal(await bench.data('pve2', 'POST', '/nodes/pve1/status', { command: 'shutdown' }), null);
  assert.ok(bench.runs().includes('pve1/101'), 'the response comes at once');
  await bench.clock.advance(6_000);
  assert.ok(!bench.runs().includes('pve1/101'));
  assert.equal((await bench.call('pve2', 'GET', '/nodes/pve1/status')).status, 200);
  await bench.clock.advance(10_000);
  assert.equal((await bench.call('pve2', 'GET', '/nodes/pve1/status')).status, 595);
  assert.equal((await lrm(bench, 'pve1'))['mode'], 'shutdown');
  await bench.clock.advance(5_000);
  assert.equal(bench.lab.status().nodes.find((n) => n.name === 'pve1')?.power, 'off');
  assert.ok(bench.clock.now() - at < 25_000);
  assert.deepEqual((await lrm(bench, 'pve1'))['mode'], 'shutdown');
});

test('a shutdown does not continue after the node loses power and boots again', async () => {
  const bench = new Bench();
  await bench.data('pve2', 'POST', '/nodes/pve1/status', { command: 'shutdown' });
  await bench.clock.advance(3_000);
  bench.lab.kill('pve1');
  bench.lab.revive('pve1');
  await bench.clock.advance(60_000);
  assert.equal(bench.lab.status().nodes.find((n) => n.name === 'pve1')?.power, 'on');
});
