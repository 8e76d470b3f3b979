/** Tests the choice among several backup storages, for reading and for writing. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup } from '../../../../lib/decide/backups/choose.ts';
import { unreadBackupsText } from '../../../../lib/decide/backups/job-coverage.ts';
import {
  backupDestinations,
  backupsForTargets,
  newerBackupDoubt,
  storagesForMove,
} from '../../../../lib/decide/backups/storages.ts';
import type { Observation } from '../../../../lib/model/cluster/observation.ts';
import type { BackupView, StorageView } from '../../../../lib/model/cluster/storage.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import type { Draft } from '../../../draft.ts';
import { archivedOf, backupOf, containerOf, copyOf, MAC, NOW } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const guest = containerOf({ backup: { storage: 'one', storages: ['one', 'two'] } });
const copy = copyOf();
const PVE2 = [{ cluster: 'home', node: 'pve2' }];

/** Both storages are shared and active on all nodes, unless `patch` changes that. */
function seen(
  patch: (storage: string, node: string) => Draft<Partial<StorageView>> = () => ({}),
  backups: BackupView[] = [],
): Observation {
  const { view, observation } = world();
  view.storages = view.nodes.flatMap(({ name: node }) =>
    ['one', 'two'].map((storage) => ({
      storage,
      node,
      active: true,
      shared: true,
      content: ['backup'],
      total: null,
      used: null,
      ...patch(storage, node),
    })),
  );
  return { ...observation, backups };
}

function on(storage: string, minutes: number, patch: Draft<Partial<BackupView>> = {}): BackupView {
  return backupOf({ storage, minutes, volid: `${storage}:backup/ct101-${minutes}min`, ...patch });
}

function chosen(backups: readonly BackupView[], named?: string): string | undefined {
  const request = named === undefined ? undefined : { volid: named, acceptAgeMs: 0 };
  return chooseBackup(backups, { guest, current: copy, macs: [MAC], now: NOW, named: request }).chosen?.volid;
}

test('the newest usable backup of any listed storage is chosen', () => {
  assert.equal(chosen([on('one', 90), on('two', 60), on('three', 30)]), 'two:backup/ct101-60min');
});

test('archives of the same name on synchronized storages are separate backups', () => {
  assert.equal(chosen([on('two', 60), on('one', 60)]), 'one:backup/ct101-60min');
  assert.equal(chosen([on('one', 60, { damaged: 'a chunk' }), on('two', 60)]), 'two:backup/ct101-60min');
  assert.equal(chosen([on('one', 60), on('two', 60)], 'two:backup/ct101-60min'), 'two:backup/ct101-60min');
});

test('a storage that no target can access gives way to an older backup', () => {
  const lost = seen(
    (storage, node) => ({ active: storage === 'one' || node !== 'pve2' }),
    [on('one', 90), on('two', 60)],
  );
  assert.equal(chosen(backupsForTargets(guest, copy, PVE2, lost)), 'one:backup/ct101-90min');
});

test('only a storage that could not be listed may contain a newer backup', () => {
  assert.equal(newerBackupDoubt(guest, copy, seen()), null);
  const unlisted = [{ cluster: 'home', storage: 'two', why: 'timeout' }];
  assert.match(newerBackupDoubt(guest, copy, { ...seen(), unlisted }) ?? '', /^two is unreachable/);
});

test('storages that fail with the node come last, and a move uses none that the target cannot read', () => {
  const local = [
    { storage: 'two', isLocal: false },
    { storage: 'one', isLocal: true },
  ];
  const served = seen((storage) => (storage === 'one' ? { host: 'home/pve1' } : {}));
  assert.deepEqual(backupDestinations(guest, copy, served, [MAC]), local);
  assert.deepEqual(storagesForMove(guest, copy, PVE2, served, [MAC]), ['two', 'one']);
  const unshared = seen((storage) => ({ shared: storage === 'two' }));
  assert.deepEqual(backupDestinations(guest, copy, unshared, [MAC]), local);
  assert.deepEqual(storagesForMove(guest, copy, PVE2, unshared, [MAC]), ['two']);
});

test('a guest avoids the storage on which another guest has the same vmid', () => {
  const twin = { ...guest, vmidShare: { index: 0, count: 2 } };
  const taken = seen(undefined, [on('one', 60, { archived: archivedOf({ macs: ['02:00:00:00:00:01'] }) })]);
  assert.deepEqual(backupDestinations(twin, copy, taken, [MAC]), [{ storage: 'two', isLocal: false }]);
});

test('a job covers a copy only if it writes to a listed storage', () => {
  const job = {
    id: 'nightly',
    enabled: true,
    schedule: null,
    byVmid: false,
    vmids: [],
    pool: null,
    retention: null,
    guests: [101],
  };
  assert.equal(unreadBackupsText({ guest, copy }, [{ ...job, storage: 'two' }]), null);
  assert.match(
    textOf(unreadBackupsText({ guest, copy }, [{ ...job, storage: 'three' }]) ?? ''),
    /to three, which a failover/,
  );
});
