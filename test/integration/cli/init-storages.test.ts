/** `init` proposes the storages that the guests use today, and the token may use them. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { parseDocument } from 'yaml';
import { guestForTarget } from '../../../lib/decide/copies/clusters-and-vmids.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { StorageSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { rootStage } from './init-stage-root.ts';

const NODES = ['pve1', 'pve2', 'pve3'];
const disks = (id: string, type: string, more: Partial<StorageSpec> = {}): StorageSpec => ({
  id,
  type,
  path: `/${id}`,
  content: ['rootdir', 'images'],
  ...more,
});
const backups = (id: string, sizeMiB: number): StorageSpec => ({
  id,
  path: `/${id}`,
  content: ['backup'],
  shared: true,
  sizeMiB,
});

/** Runs `init` for one container per place, with vmids from 101. Returns each one's backup storage, and its storage on each node. */
async function proposed(
  t: TestContext,
  places: readonly (readonly [node: string, storage: string])[],
  world: Pick<WorldSpec, 'storages' | 'jobs'>,
): Promise<string[][]> {
  const containers = places.map(([node, storage], index) => ({
    vmid: 101 + index,
    hostname: `app${index}`,
    node,
    storage,
  }));
  const { initContext, passwordFile, root, folder } = await rootStage(t, (base) => ({
    ...base,
    ...world,
    containers,
  }));
  await init(initContext('first', { passwordFile, skipPorts: true }));
  const found = Object.values(loadInventory(`${folder}/first/inventory`, { env: {} }).guests).map((guest) => [
    guest.backup.storage,
    ...NODES.map((node) => guestForTarget(guest, { cluster: 'home', node }).failover.restoreStorage),
  ]);
  const granted = (await root.accounts.acl()).map(({ path }) => path);
  for (const storage of found.flat()) assert.ok(granted.includes(`/storage/${storage}`), storage);
  return found;
}

test('nodes with LVM and with ZFS each get their own storage, not the larger directory', async (t) => {
  const storages = [
    disks('local', 'dir', { sizeMiB: 900_000 }),
    disks('local-lvm', 'lvmthin', { nodes: ['pve1', 'pve3'] }),
    disks('local-zfs', 'zfspool', { nodes: ['pve2'] }),
    backups('nas', 500_000),
  ];
  const places = [
    ['pve1', 'local-lvm'],
    ['pve2', 'local-zfs'],
  ] as const;
  const expected = ['nas', 'local-lvm', 'local-zfs', 'local-lvm'];
  const jobs = [{ id: 'nightly', storage: 'nas', schedule: '21:00' }];
  assert.deepEqual(await proposed(t, places, { storages, jobs }), [expected, expected]);
});

test('each guest keeps its kind of storage, and the backup storage that its job writes to', async (t) => {
  const storages = [
    disks('ssd', 'lvmthin'),
    disks('hdd', 'zfspool', { sizeMiB: 900_000, nodes: ['pve1'] }),
    disks('tank', 'zfspool', { sizeMiB: 50_000, nodes: ['pve2'] }),
    backups('large', 900_000),
    backups('nas', 500_000),
    backups('other', 300_000),
  ];
  const jobs = [
    { id: 'nightly', storage: 'nas', schedule: '21:00', vmids: [101, 102] },
    { id: 'media', storage: 'other', schedule: '22:00', vmids: [103] },
    { id: 'old', storage: 'large', schedule: '23:00', enabled: false },
  ];
  const places = [
    ['pve1', 'ssd'],
    ['pve2', 'ssd'],
    ['pve1', 'hdd'],
  ] as const;
  assert.deepEqual(await proposed(t, places, { storages, jobs }), [
    ['nas', 'ssd', 'ssd', 'ssd'],
    ['nas', 'ssd', 'ssd', 'ssd'],
    ['other', 'hdd', 'tank', 'ssd'],
  ]);
});

test('a guest that is added later keeps its storages, also those that the token did not see', async (t) => {
  const storages = [
    disks('ssd', 'lvmthin'),
    disks('hdd', 'zfspool', { nodes: ['pve1'] }),
    disks('tank', 'zfspool', { nodes: ['pve2'] }),
    backups('nas', 500_000),
    backups('other', 300_000),
  ];
  const jobs = [
    { id: 'nightly', storage: 'nas', schedule: '21:00', vmids: [101] },
    { id: 'media', storage: 'other', schedule: '22:00', vmids: [102] },
  ];
  const containers = [
    { vmid: 101, hostname: 'app', node: 'pve1', storage: 'ssd' },
    { vmid: 102, hostname: 'media', node: 'pve1', storage: 'hdd' },
  ];
  const { initContext, passwordFile, root } = await rootStage(t, (base) => ({
    ...base,
    storages,
    jobs,
    containers,
  }));
  const first = initContext('first', { passwordFile, backupStorage: 'nas', restoreStorage: 'ssd' });
  const { file } = await init(first);
  const document = parseDocument(readFileSync(file, 'utf8'));
  assert.ok(document.deleteIn(['guests', 'media']));
  writeFileSync(file, document.toString());

  await init(initContext('first', { passwordFile, yes: true }));
  const { media } = loadInventory(first.dir, { env: {} }).guests;
  assert.ok(media !== undefined);
  const found = [
    media.backup.storage,
    ...NODES.map((node) => guestForTarget(media, { cluster: 'home', node }).failover.restoreStorage),
  ];
  assert.deepEqual(found, ['other', 'hdd', 'tank', 'ssd']);
  const granted = (await root.accounts.acl()).map(({ path }) => path);
  for (const storage of found) assert.ok(granted.includes(`/storage/${storage}`), storage);
});
