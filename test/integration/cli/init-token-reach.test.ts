/** What `init` writes works with the token that it creates, and not only with root's login. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDiagnosis } from '../../../lib/features/doctor/cli/diagnose.ts';
import { updateClusterPrivileges } from '../../../lib/features/setup/cli/init/access/update-privileges.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { rootStage } from './init-stage-root.ts';

const IMAGES = { id: 'images', path: '/z', content: ['images', 'rootdir'] };
const VM = { vmid: 201, node: 'pve1', hostname: 'desk', storage: 'images', running: true };

for (const [version, kind] of [
  [8, 'runs'],
  [9, 'agent'],
] as const)
  test(`on Proxmox VE ${version} a VM with only a guest agent gets the check ${kind}`, async (t) => {
    const { initContext, passwordFile } = await rootStage(t, (world) => ({
      ...world,
      pve: version,
      storages: [...world.storages, IMAGES],
      vms: [{ ...VM, agent: true }],
    }));
    const context = initContext('new', { passwordFile });
    await init(context);
    const checks = loadInventory(context.dir, { env: {} }).guests['desk']?.checks;
    assert.deepEqual(
      checks?.map((check) => check.kind),
      [kind],
    );
  });

test('the token gets SDN.Use on the zones in use, and doctor reports when it lacks that', async (t) => {
  const bridges = [{ name: 'vmbr0' }, { name: 'iot', zone: 'house' }, { name: 'idle', zone: 'other' }];
  const { initContext, passwordFile, root } = await rootStage(t, (world) => ({
    ...world,
    nodes: world.nodes.map((node) => ({ ...node, bridges })),
    storages: [...world.storages, IMAGES],
    vms: [{ ...VM, config: { net0: 'virtio=BC:24:11:00:00:C9,bridge=iot' } }],
  }));
  const context = initContext('new', { passwordFile, yes: true });
  await init(context);
  const grants = async () => (await root.accounts.acl()).filter(({ role }) => role === 'PVESDNUser');
  const missing = async () => {
    const inventory = loadInventory(context.dir, { env: {} });
    const input = { inventory, stateDir: context.stateDir, cluster: undefined, only: undefined };
    const { findings } = (await runDiagnosis(input, context.invocation)).diagnosis;
    return findings.filter(({ id }) => id === 'privilege-missing').map(({ commands }) => commands);
  };
  const granted = (await grants()).toSorted((a, b) => a.path.localeCompare(b.path));
  assert.deepEqual(
    granted.map(({ path }) => path),
    ['/sdn/zones/house', '/sdn/zones/localnetwork'],
  );
  assert.deepEqual(await missing(), []);

  assert.ok(granted[0] !== undefined);
  await root.accounts.revoke(granted[0]);
  assert.deepEqual(await missing(), [['proxwarden init --rights']]);
  await updateClusterPrivileges(context);
  assert.deepEqual(await missing(), []);
});
