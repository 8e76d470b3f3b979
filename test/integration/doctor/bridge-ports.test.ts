/** Tests the prediction for a firewall whose second bridge has no port on pve2. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { extra } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

async function targetAmong(nodes: string): Promise<string | undefined> {
  const { diagnosis } = await runDoctor((setup) => {
    const config = { net1: 'virtio=BC:24:11:00:01:C9,bridge=vmbr1' };
    setup.world = {
      ...setup.world,
      nodes: setup.world.nodes.map((node) => ({
        ...node,
        bridges: [{ name: 'vmbr0' }, { name: 'vmbr1', ports: node.name === 'pve2' ? '' : 'eth1' }],
      })),
      vms: [{ vmid: 201, node: 'pve1', hostname: 'firewall', running: true, config }],
      backups: [...(setup.world.backups ?? []), { vmid: 201, storage: 'nas', ageSeconds: 3600 }],
    };
    extra(setup, 'firewall', `vmid: 201\n    nodes: [${nodes}]\n    checks: [runs: true]`);
  });
  const found = diagnosis.consequences.find(
    ({ container, event }) => container === 'firewall' && event === 'node-dies',
  );
  assert.ok(found !== undefined);
  return found.action?.target.node;
}

test('a node whose bridge has no port is skipped', async () => {
  assert.equal(await targetAmong('pve2, pve3'), 'pve3');
});

test('the guest stays down if no other node is listed', async () => {
  assert.equal(await targetAmong('pve2'), undefined);
});
