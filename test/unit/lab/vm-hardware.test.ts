/** Tests that a VM is restored on any node, but starts only on one that has what its config needs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VmSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { Bench, list, WORLD } from '../../support/lab/world.ts';
import { backupOf, vmWorld } from './vm-world.ts';

const CLOUD_INIT = 'local:201/vm-201-cloudinit.qcow2,media=cdrom';
const HARDWARE: Partial<WorldSpec> = {
  nodes: WORLD.nodes.map((node) =>
    node.name === 'pve2' ? { ...node, memoryMiB: 4096, swapMiB: 1024 } : { ...node, cpus: 8 },
  ),
  mappings: (['pci', 'usb', 'dir'] as const).map((kind) => ({ kind, id: 'home', nodes: ['pve1', 'pve3'] })),
};

async function restoreAndStart(bench: Bench, node: string, vmid = 301): Promise<unknown> {
  const archive = await backupOf(bench, 201);
  const restore = await bench.task(node, 'POST', `/nodes/${node}/qemu`, { vmid, archive, storage: 'local' });
  assert.equal(restore.exitstatus, 'OK');
  return (await bench.task(node, 'POST', `/nodes/${node}/qemu/${vmid}/status/start`)).exitstatus;
}

const STARTS: readonly [vm: Partial<VmSpec>, onSmallNode: string][] = [
  [{ config: { cores: '2', sockets: '2', vcpus: '1' } }, 'MAX 2 vcpus allowed per VM on this node'],
  [{ memoryMiB: 6144 }, 'start failed: QEMU exited with code 1'],
  [{ memoryMiB: 5120 }, 'OK'],
  [{ memoryMiB: 4096, config: { hostpci0: 'mapping=everywhere' } }, 'start failed: QEMU exited with code 1'],
  [{ config: { hostpci0: 'mapping=home,pcie=1' } }, "PCI device mapping not found for 'home'"],
  [{ config: { usb0: 'mapping=home' } }, "USB device mapping not found for 'home'"],
  [{ config: { virtiofs0: 'home,cache=auto' } }, 'No directory mapping for node pve2.'],
  [{ config: { cicustom: 'user=local:snippets/user.yaml' } }, 'OK'],
];

for (const [vm, onSmallNode] of STARTS)
  test(`the start of a VM with ${JSON.stringify(vm)} on a small node ends with: ${onSmallNode}`, async () => {
    const bench = new Bench({ world: vmWorld(vm, HARDWARE) });
    assert.equal(await restoreAndStart(bench, 'pve2'), onSmallNode);
    assert.equal(await restoreAndStart(bench, 'pve3', 302), 'OK');
  });

for (const [volid, config] of [
  ['local:snippets/user.yaml', { ide2: CLOUD_INIT, cicustom: 'user=local:snippets/user.yaml' }],
  ['local:iso/nixos-cloudinit.iso', { ide2: 'local:iso/nixos-cloudinit.iso,media=cdrom' }],
] as const)
  test(`a VM does not start on a node without ${volid}`, async () => {
    const bench = new Bench({ world: vmWorld({ config }) });
    assert.equal(await restoreAndStart(bench, 'pve2'), `volume '${volid}' does not exist`);
    assert.equal(await restoreAndStart(bench, 'pve1', 302), 'OK');
  });

test('a PCI device belongs to one running VM', async () => {
  const bench = new Bench({ world: vmWorld({ config: { hostpci0: 'mapping=home' } }, HARDWARE) });
  assert.equal(
    await restoreAndStart(bench, 'pve1'),
    "PCI device '0000:80:00.0' already in use by VMID '201'",
  );
});

test('the API shows the nodes of each mapping', async () => {
  const bench = new Bench({ world: vmWorld({}, HARDWARE) });
  const [mapping] = list(await bench.data('pve2', 'GET', '/cluster/mapping/dir'));
  assert.deepEqual(mapping?.['map'], ['node=pve1,path=/srv/home', 'node=pve3,path=/srv/home']);
});
