import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notesOfCopiedArchive } from '../../../lib/decide/backups/notes.ts';
import { sharesSpace } from '../../../lib/decide/space/account.ts';
import { afterFailure, dueArchive, msUntilRetry } from '../../../lib/features/keeper/decide/due.ts';
import { placeOn } from '../../../lib/features/keeper/decide/layout.ts';
import { surplusArchives } from '../../../lib/features/keeper/decide/surplus.ts';
import type { BackupView, StorageView, StorageWith } from '../../../lib/model/cluster/storage.ts';
import { DEFAULT_COPY } from '../../../lib/model/inventory/inventory.ts';
import type { TransferProblem } from '../../../lib/model/state/copying.ts';
import {
  archivedOf,
  backupOf,
  containerOf,
  copyOf,
  GIB,
  HOUR,
  MAC,
  MINUTE,
  NOW,
} from '../../support/decide/parts.ts';

const guest = containerOf({
  backup: { storage: 'own', storages: ['own', 'keeper', 'pbs'], copy: DEFAULT_COPY },
});
const RULES = { guest, current: copyOf({ node: 'pve1' }), macs: [MAC], now: NOW };
const FOREIGN = { archived: archivedOf({ macs: ['BC:24:11:99:99:99'] }) };

function archive(storage: string, hours: number, patch: Parameters<typeof backupOf>[0] = {}): BackupView {
  const notes = storage === 'local' ? '' : notesOfCopiedArchive('dns', 'pve1');
  return backupOf({ storage, volid: `${storage}:backup/${hours}h`, minutes: hours * 60, notes, ...patch });
}

function storageOf(storage: string, patch: Partial<StorageView> = {}): StorageView {
  const size = { total: 100 * GIB, used: 20 * GIB };
  return {
    storage,
    node: 'pve1',
    active: true,
    shared: false,
    content: ['backup'],
    type: 'dir',
    ...size,
    ...patch,
  };
}

test('the keeper pulls the newest archive of the current copy that would fail with its node', () => {
  const due = (backups: readonly BackupView[], host = 'home/pve1'): string | undefined => {
    const storages = [storageOf('local'), storageOf('own'), storageOf('pbs', { shared: true, host })];
    return dueArchive(backups, { storages }, 'keeper', RULES)?.archive.volid;
  };
  assert.equal(due([archive('local', 2), archive('own', 1), archive('keeper', 2)]), 'own:backup/1h');
  assert.equal(due([archive('local', 1, FOREIGN), archive('local', 2)]), 'local:backup/2h');
  assert.equal(
    due([archive('local', 1, { damaged: 'truncated' }), archive('local', 99)]),
    'local:backup/99h',
  );
  assert.equal(due([archive('local', 2), archive('keeper', 1)]), undefined);
  assert.equal(due([archive('local', 2), archive('pbs', 1)]), 'local:backup/2h');
  assert.equal(due([archive('local', 1), archive('pbs', 2)], 'home/pve2'), undefined);
  assert.equal(due([archive('local', 1), archive('pbs', 99)], 'home/pve2'), 'local:backup/1h');
});

test('only our own surplus archives are deleted, and only once a good one replaces them', () => {
  const surplus = (own: string, keep: number, ...backups: BackupView[]): string[] =>
    surplusArchives(
      backups,
      { own, keeper: 'keeper', keep },
      { ...RULES, inUse: new Set(['keeper:backup/7h']) },
    ).map(({ backup }) => backup.volid);
  const [newest, second, third] = [archive('keeper', 1), archive('keeper', 2), archive('keeper', 3)];
  const spared = [
    archive('keeper', 4, { protected: true }),
    archive('keeper', 5, { notes: 'by the owner' }),
    archive('keeper', 6, FOREIGN),
    archive('keeper', 7),
    archive('local', 8),
  ];
  assert.deepEqual(surplus('keeper', 2, newest, second, third, ...spared), [third.volid]);
  assert.deepEqual(surplus('keeper', 1, { ...newest, size: 1 }, second), []);
  assert.deepEqual(surplus('keeper', 1, { ...newest, size: 1 }, { ...second, size: 1 }), [second.volid]);
  assert.deepEqual(surplus('own', 2, second, archive('own', 1), archive('own', 2), archive('own', 3)), [
    'own:backup/2h',
    'own:backup/3h',
  ]);
  assert.deepEqual(
    surplus('own', 2, { ...newest, damaged: 'truncated' }, archive('own', 2), archive('own', 3)),
    [],
  );
  // A truncated archive on the keeper does not replace the good one on the guest's own node either.
  assert.deepEqual(surplus('own', 2, { ...newest, size: 1 }, archive('own', 2)), []);
  assert.deepEqual(surplus('own', 2, newest, second, third), [], 'a node deletes only from its own storage');
  // While the copying fails, the guest's own node retains as many as the keeper would.
  const uncopied = [1, 2, 3].map((hours) => archive('own', hours));
  assert.deepEqual(surplus('own', 2, archive('keeper', 9), ...uncopied), ['own:backup/3h']);
});

test('a failed copy is repeated at once, and reported at its fourth failure, or if waiting would not help', () => {
  const failure = { text: 'failed', next: 'check', isUrgent: false };
  let problem: TransferProblem | undefined;
  const series = [1, 2, 3, 4].map(() => {
    problem = afterFailure(problem, failure, NOW);
    return `${msUntilRetry(problem, NOW) / MINUTE} ${problem.isAlerted}`;
  });
  assert.deepEqual(series, ['0 false', '1 false', '5 false', '5 true']);
  assert.ok(afterFailure(undefined, { ...failure, isUrgent: true }, NOW).isAlerted);
});

test('a failure is urgent once the last good copy could expire during the next attempt', () => {
  const leadMinutes = (size: number): number => {
    const backups = [archive('local', 1, { size }), archive('keeper', 2, { size })];
    const { urgentAt = NaN } = dueArchive(backups, { storages: [storageOf('local')] }, 'keeper', RULES) ?? {};
    return Math.round((NOW - 2 * HOUR + guest.backup.maxAgeMs - urgentAt) / MINUTE);
  };
  assert.deepEqual([GIB / 10, 100 * GIB].map(leadMinutes), [15, 83]);
});

test('storages share their space if they have the same size, or the same free space', () => {
  const own = storageOf('own');
  const others = [
    {},
    { type: 'zfspool', total: 300 * GIB, used: 220 * GIB },
    { type: 'lvmthin' },
    { total: 500 * GIB },
  ];
  assert.deepEqual(
    others.map((patch) => sharesSpace(own, storageOf('other', patch))),
    [true, true, false, false],
  );
});

test('a new storage goes on a data disk unless that has less space, and a backup disk of one node is its storage', () => {
  const definitionOf = (storage: string, path: string, mountPoint?: string): StorageWith<'mount'> => ({
    storage,
    type: 'dir',
    mount: { path, mountPoint },
  });
  const storages = {
    views: [storageOf('local'), storageOf('local', { node: 'pve2' }), storageOf('usb')],
    definitions: [definitionOf('local', '/var/lib/vz'), definitionOf('usb', '/mnt/usb', '/mnt/usb')],
  };
  const place = (node: string, listed: string) =>
    placeOn(node, storages, { listed: [listed], from: 'local' });
  const { path, is_mountpoint: mountPoint } = place('pve1', 'local')?.params ?? {};
  assert.deepEqual([path, mountPoint], ['/mnt/usb/proxwarden-pve1', '/mnt/usb']);
  assert.equal(place('pve2', 'local')?.params?.['path'], '/var/lib/vz/proxwarden-pve2');
  assert.deepEqual([place('pve1', 'usb')?.storage, place('pve1', 'usb')?.params], ['usb', null]);
  const views = [storageOf('local'), storageOf('usb', { used: 95 * GIB })];
  const besideFullDisk = placeOn('pve1', { ...storages, views }, { listed: [], from: 'local' })?.params;
  assert.deepEqual(
    [besideFullDisk?.['path'], besideFullDisk?.['is_mountpoint']],
    ['/var/lib/vz/proxwarden-pve1', undefined],
  );
});
