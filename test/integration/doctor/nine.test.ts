/** Tests the advice for a new setup with three nodes, plugs and Proxmox VE 9. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { healthyInventory, healthyWorld, runDoctor } from './run-doctor.ts';

test('three nodes with plugs on Proxmox VE 9.1: only the boot hold is not verified, and the failure of each node is handled automatically', async () => {
  const { diagnosis } = await runDoctor((setup) => {
    setup.world = { ...healthyWorld([1, 2, 3]), version: '9.1.10' };
    setup.files['home.yaml'] = healthyInventory([1, 2, 3]);
  });
  assert.deepEqual(
    diagnosis.findings.map(({ level, id }) => `${level} ${id}`),
    ['note boot-hold-unverified'],
  );
  const deaths = diagnosis.consequences.filter(({ event }) => event === 'node-dies');
  assert.deepEqual(
    deaths.map(({ node, outcome }) => `${node} ${outcome}`),
    ['pve1 automatic', 'pve2 automatic', 'pve3 automatic'],
  );
});
