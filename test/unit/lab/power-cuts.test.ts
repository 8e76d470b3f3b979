import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { Bench, WORLD } from '../../support/lab/world.ts';

const NODES = ['pve1', 'pve2', 'pve3'];

/** The seconds from the power-on of pve1 at which each of its three containers runs. */
async function startTimes(world: Partial<WorldSpec>, how: 'kill' | 'shutdown'): Promise<number[]> {
  const containers = WORLD.containers.map((guest) => ({ ...guest, node: 'pve1', onboot: true }));
  const { lab, clock } = new Bench({ world: { ...WORLD, containers, ...world } });
  lab[how]('pve1');
  await clock.advance(60_000);
  const bootedAt = clock.now();
  lab.revive('pve1');
  await clock.advance(300_000);
  return lab.events.flatMap(({ at, text }) => (text.endsWith('by autostart') ? (at - bootedAt) / 1000 : []));
}

test('a mount after a power cut takes 43 s, and older releases start their guests in turn', async () => {
  assert.deepEqual(await startTimes({}, 'kill'), [53.5, 98, 142.5]);
  assert.deepEqual(await startTimes({ pve: 9 }, 'kill'), [53.5, 53.5, 53.5]);
  assert.deepEqual(await startTimes({}, 'shutdown'), [10.5, 12, 13.5]);
});

const WRITES = {
  'is lost 31 s later': { afterMs: 31_000, cut: NODES, synced: [], isKept: false },
  'is on disk after 32 s': { afterMs: 32_000, cut: NODES, synced: [], isKept: true },
  'survives if one node has synced it': { afterMs: 0, cut: NODES, synced: ['pve2'], isKept: true },
  'survives if one node keeps running': { afterMs: 0, cut: ['pve1', 'pve2'], synced: [], isKept: true },
};
for (const [what, { afterMs, cut, synced, isKept }] of Object.entries(WRITES))
  test(`a write before a power cut ${what}`, async () => {
    const bench = new Bench();
    const { lab, clock } = bench;
    await clock.advance(60_000);
    lab.editConfig(101, (text) => `${text}protection: 1\n`);
    await clock.advance(afterMs);
    for (const node of synced) lab.databases.flush(node);
    for (const node of cut) lab.kill(node);
    await clock.advance(60_000);
    for (const node of cut) lab.revive(node);
    await clock.advance(60_000);
    const config = await bench.data('pve1', 'GET', '/nodes/pve1/lxc/101/config');
    assert.equal(JSON.stringify(config).includes('"protection"'), isKept);
  });
