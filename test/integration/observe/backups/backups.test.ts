/** Tests the listing of backups: through which node, how deep, and which are still being written. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextToInspect } from '../../../../lib/decide/backups/to-inspect.ts';
import type { ClusterView } from '../../../../lib/model/cluster/observation.ts';
import type { BackupView, StorageDefinition } from '../../../../lib/model/cluster/storage.ts';
import { readBackupStorage, type BackupStorageInput } from '../../../../lib/observe/backups/backups.ts';
import type { TaskListEntry } from '../../../../lib/pve/replies/guest.ts';
import { PveError } from '../../../../lib/util/errors.ts';
import type { Draft } from '../../../draft.ts';
import {
  archivedOf,
  backupOf,
  detailOf,
  guestOf,
  MAC,
  MINUTE,
  NOW,
  containerOf,
  copyOf,
} from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const PBS: StorageDefinition = {
  storage: 'nas',
  type: 'pbs',
  shared: true,
  disabled: false,
  sparse: false,
  retention: {},
  encryptionKey: null,
  location: { directory: 'store' },
};

class Store {
  readonly asked: string[] = [];
  readonly view: Draft<ClusterView>;
  listed: BackupView[] = [];
  /** By node: why it can't list the storage. */
  readonly broken = new Map<string, string>();
  tasks: TaskListEntry[] = [];
  /** By node: how far its clock is ahead of ours, ms. */
  readonly ahead = new Map<string, number>();
  /** MACs inside, by volid; null: the backup can't be read. */
  inside: (volid: string) => string[] | null = () => [MAC];

  constructor() {
    const view = world().observation.clusters['home'];
    assert.ok(view !== undefined);
    this.view = { ...view, guests: [guestOf('pve1', 101)], details: [] };
  }

  read(patch: Partial<BackupStorageInput> = {}) {
    const api: BackupStorageInput['api'] = {
      backups: async (node) => {
        this.asked.push(node);
        const why = this.broken.get(node);
        if (why !== undefined) throw new PveError(why, { outcome: 'refused', status: 500 });
        return this.listed;
      },
      archivedConfig: async (_, volid) => {
        const macs = this.inside(volid);
        if (macs === null) throw new PveError('wrong key', { outcome: 'refused', status: 500 });
        const archived = archivedOf({ macs });
        assert.ok(archived !== null);
        return archived;
      },
      runningTasks: async () => this.tasks,
      activateStorage: async () => undefined,
      inspect: {
        storages: async () => [{ ...PBS, server: undefined, mount: {} }],
        nodeTime: async (node) => NOW + (this.ahead.get(node) ?? 0),
      },
    };
    return readBackupStorage({
      api,
      view: this.view,
      storage: 'nas',
      wanted: new Set([101]),
      toInspect: (listed) =>
        nextToInspect(listed, { guest: containerOf(), current: copyOf(), macs: [MAC], now: NOW }),
      state: { damagedBackups: {}, replacedOriginals: {} },
      ...patch,
    });
  }
}

function snapshot(minutes: number, patch: Draft<Partial<BackupView>> = {}): BackupView {
  const time = new Date(NOW - minutes * MINUTE).toISOString().slice(0, 19);
  return backupOf({ minutes, volid: `nas:backup/ct/101/${time}Z`, archived: null, ...patch });
}

function dump(patch: Partial<TaskListEntry> = {}): TaskListEntry {
  return {
    upid: 'UPID:pve1:0:0:0:vzdump:101:root@pam:',
    node: 'pve1',
    type: 'vzdump',
    id: '101',
    user: 'root@pam',
    ours: false,
    startedAt: NOW - 10 * MINUTE,
    endedAt: null,
    exitstatus: null,
    ...patch,
  };
}

test('skips a node that cannot list the storage', async () => {
  const store = new Store();
  store.listed = [snapshot(60)];
  store.broken.set('pve1', 'storage is not online');
  const { backups, node, problem } = await store.read();
  assert.deepEqual([backups.length, node, problem], [1, 'pve2', null]);
  assert.deepEqual(store.asked, ['pve1', 'pve2']);
});

test('gives a reason for each node if none can list the storage', async () => {
  const store = new Store();
  store.broken.set('pve1', 'not online').set('pve2', 'timed out');
  Object.assign(store.view.nodes[2] ?? {}, { apiAnswers: false });
  const { problem, node } = await store.read();
  assert.equal(node, null);
  assert.equal(problem, 'not online (through pve1); timed out (through pve2); pve3 does not respond');
});

test('queries only responding nodes on which the storage is configured and active', async () => {
  const store = new Store();
  Object.assign(store.view.nodes[0] ?? {}, { online: false });
  Object.assign(store.view.storages.find((s) => s.node === 'pve2' && s.storage === 'nas') ?? {}, {
    active: false,
  });
  const storages = store.view.storages.filter((s) => s.node !== 'pve3');
  const { problem } = await store.read({ view: { ...store.view, storages } });
  assert.deepEqual(store.asked, []);
  assert.equal(
    problem,
    'no responding node of cluster home can access the backup storage nas (pve1 does not respond; not active on pve2; not configured for pve3)',
  );
});

test('rules out a kept archive whose notes were replaced', async () => {
  const store = new Store();
  store.listed = [snapshot(10)];
  const replacedOriginals = { [snapshot(10).volid.replace('nas:', '')]: 0 };
  const { backups } = await store.read({ state: { damagedBackups: {}, replacedOriginals } });
  assert.match(backups[0]?.damaged ?? '', /kept archive/);
});

test('recognizes a damaged backup by notes from any host, and by the state', async () => {
  const store = new Store();
  store.listed = [snapshot(10, { notes: 'ProxWarden: damaged, premature end' }), snapshot(20), snapshot(30)];
  const archive = store.listed[1]?.volid.replace('nas:', '') ?? '';
  const { backups } = await store.read({
    state: { damagedBackups: { [archive]: { at: 0, why: 'wrong crc' } }, replacedOriginals: {} },
  });
  assert.deepEqual(
    backups.map((b) => b.damaged),
    ['premature end', 'wrong crc', null],
  );
});

test('another cluster’s backups on the same datastore do not hide the guest’s own', async () => {
  const store = new Store();
  store.listed = Array.from({ length: 60 }, (_, index) => snapshot(60 + index * 60));
  const own = store.listed[34]?.volid;
  store.inside = (volid) => (volid === own ? [MAC] : ['AA']);
  const read = (await store.read()).backups.filter((b) => b.archived !== null);
  assert.equal(read.length, 50);
  assert.ok(read.some((b) => b.volid === own));
  store.inside = () => ['AA'];
  assert.equal((await store.read()).backups.filter((b) => b.archived !== null).length, 50);
  assert.equal(
    (await store.read({ toInspect: (all) => all })).backups.filter((b) => b.archived !== null).length,
    60,
  );
});

test('inspects one backup of 288 if the newest is usable', async () => {
  const store = new Store();
  store.listed = Array.from({ length: 288 }, (_, index) => snapshot(1 + index * 5));
  const { backups } = await store.read();
  assert.equal(backups.length, 288);
  assert.deepEqual(
    backups.filter((b) => b.archived !== null),
    [backups[0]],
  );
});

test('a snapshot of a running vzdump of the guest is unfinished', async () => {
  const store = new Store();
  store.listed = [snapshot(9), snapshot(60)];
  store.tasks = [dump()];
  const [newest, older] = (await store.read()).backups;
  assert.match(newest?.unfinished ?? '', /vzdump is still running on pve1/);
  assert.equal(newest?.archived, null);
  assert.equal(older?.unfinished, null);
});

test('in a job of several guests, only the locked guest’s backup is unfinished', async () => {
  const store = new Store();
  store.listed = [snapshot(9)];
  store.tasks = [dump({ id: '', startedAt: NOW - 60 * MINUTE })];
  assert.equal((await store.read()).backups[0]?.unfinished, null);
  store.view.details.push(detailOf('pve1', 101, { lock: 'backup' }));
  assert.match((await store.read()).backups[0]?.unfinished ?? '', /running on pve1/);
});

test('a lock that was left behind, or a task of another guest, makes no backup unfinished', async () => {
  const store = new Store();
  store.listed = [snapshot(9)];
  store.view.details.push(detailOf('pve1', 101, { lock: 'backup' }));
  assert.equal((await store.read()).backups[0]?.unfinished, null);
  store.tasks = [dump({ id: '102' })];
  assert.equal((await store.read()).backups[0]?.unfinished, null);
});

test('a listed file is complete, even while a vzdump runs', async () => {
  const store = new Store();
  store.listed = [backupOf({ minutes: 9, archived: null, volid: 'nas:backup/vzdump-lxc-101-x.tar.zst' })];
  store.tasks = [dump()];
  assert.equal((await store.read()).backups[0]?.unfinished, null);
});

test('reports the missing key for an encrypted backup that cannot be read', async () => {
  const store = new Store();
  store.listed = [snapshot(60, { encrypted: 'aa:bb:cc:dd:ee:ff:00:11' })];
  store.inside = () => null;
  assert.equal(
    (await store.read()).backups[0]?.problem,
    'its config cannot be read: the backup is encrypted, but storage nas has no encryption key in this cluster (wrong key)',
  );
});
