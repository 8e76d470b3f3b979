/** Tests a node whose API hangs, and lists that are as old as pvestatd's last round. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import { Bench, list, record } from '../../support/lab/world.ts';

async function statusInList(bench: Bench, viewer: string, vmid: number): Promise<unknown> {
  const entries = list(await bench.data(viewer, 'GET', '/cluster/resources', { type: 'vm' }));
  return entries.find((entry) => entry['vmid'] === vmid)?.['status'];
}

async function current(bench: Bench, node: string, vmid: number): Promise<unknown> {
  return record(await bench.data(node, 'GET', `/nodes/${node}/lxc/${vmid}/status/current`))['status'];
}

test('a hung node stays online and does not respond, and other nodes return 596 for it after 30 s', async () => {
  const bench = new Bench();
  bench.lab.hang('pve1');
  await assert.rejects(
    bench.call('pve1', 'GET', '/version'),
    (error: unknown) => error instanceof LabUnreachable && error.how === 'timeout',
  );
  const before = bench.clock.now();
  const answer = await bench.call('pve2', 'GET', '/nodes/pve1/status');
  assert.deepEqual(
    [answer.status, answer.statusText, answer.body, bench.clock.now() - before],
    [596, 'Connection timed out', '', 30_000],
  );
  const nodes = list(await bench.data('pve2', 'GET', '/cluster/status'));
  assert.equal(nodes.find((node) => node['name'] === 'pve1')?.['online'], 1);
  assert.equal(await statusInList(bench, 'pve2', 101), 'running');
  bench.lab.unhang('pve1');
  assert.equal((await bench.call('pve2', 'GET', '/nodes/pve1/status')).status, 200);
});

test('a hung node carries out pending requests when it resumes, although the caller got 596', async () => {
  const bench = new Bench();
  bench.lab.hang('pve1');
  assert.equal((await bench.call('pve2', 'POST', '/nodes/pve1/lxc/101/status/stop')).status, 596);
  await bench.clock.advance(60_000);
  assert.ok(bench.runs().includes('pve1/101'));
  bench.lab.unhang('pve1');
  await bench.clock.advance(5_000);
  assert.ok(!bench.runs().includes('pve1/101'));
});

test('a hung node that loses power drops its pending requests', async () => {
  const bench = new Bench();
  bench.lab.hang('pve1');
  await assert.rejects(bench.call('pve1', 'POST', '/nodes/pve1/lxc/101/status/stop'));
  bench.lab.kill('pve1');
  bench.lab.revive('pve1');
  await bench.clock.advance(60_000);
  assert.ok(bench.runs().includes('pve1/101'), 'autostarted, not stopped');
});

test('cluster/resources lags the node’s own status by up to 10 s', async () => {
  const bench = new Bench();
  await bench.clock.advance(11_000);
  assert.equal(await statusInList(bench, 'pve2', 101), 'running');
  bench.lab.crash(101);
  assert.equal(await current(bench, 'pve1', 101), 'stopped');
  assert.equal(await statusInList(bench, 'pve2', 101), 'running');
  assert.equal(await statusInList(bench, 'pve1', 101), 'running');
  await bench.clock.advance(10_000);
  assert.equal(await statusInList(bench, 'pve2', 101), 'stopped');
});

test('a newly restored copy is listed with status unknown', async () => {
  const bench = new Bench();
  const volid = list(await bench.data('pve1', 'GET', '/nodes/pve1/storage/nas/content')).find(
    (one) => one['vmid'] === 101,
  )?.['volid'];
  await bench.clock.advance(12_500);
  await bench.task('pve2', 'POST', '/nodes/pve2/lxc', { vmid: 1101, ostemplate: String(volid), restore: 1 });
  const shown = await statusInList(bench, 'pve1', 1101);
  assert.ok(shown === 'unknown' || shown === 'stopped');
  await bench.clock.advance(10_000);
  assert.equal(await statusInList(bench, 'pve1', 1101), 'stopped');
});
