/** Tests the data that state.json stores for the sake of other releases. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { emptyGuestState, emptyState } from '../../../lib/model/state/empty-state.ts';
import { StoredState } from '../../../lib/model/state/state.ts';
import { StoredGuestState } from '../../../lib/model/state/stored-guest-state.ts';
import { openState, type StateStore } from '../../../lib/state/store.ts';
import { copyOf } from '../../support/decide/parts.ts';
import { scratch } from './children.ts';

const root = scratch();
const clock = { now: () => 1, sleep: () => Promise.resolve() };
const [FIRST, SECOND] = [copyOf({ vmid: 1_000_101 }), copyOf({ vmid: 2_000_101 })];
const KEPT = [{ cluster: 'home', volid: 'nas:backup/c' }];
const GUEST = StoredGuestState.parse(emptyGuestState());

const RELEASED: StoredState = {
  ...StoredState.parse(emptyState()),
  containers: { web: { ...GUEST, attempt: SECOND, earlierAttempts: [FIRST], kept: KEPT } },
  told: {
    'decision web': 'healthy',
    'archives web': 'nas:backup/a\nnas:backup/b',
    'kept web': 'home nas:backup/c',
  },
  damagedBackups: {
    'backup/a': { at: 1, why: 'the kept archive of a replaced original, which lacks all later data' },
    'backup/d': { at: 2, why: 'truncated' },
  },
  takesDown: {
    'home/pve1': { 'home/pve2': 3 },
    'home/pve3': { 'home/pve3': 4, misreported: 4 },
    'home/pve4': { f00d: 5 },
  },
};

function storeWith(content: unknown): StateStore {
  const dir = mkdtempSync(join(root, 'legacy-'));
  writeFileSync(join(dir, 'state.json'), JSON.stringify(content));
  return openState(dir, { clock });
}

function fileOf({ dir }: StateStore): unknown {
  return JSON.parse(readFileSync(join(dir, 'state.json'), 'utf8'));
}

test('data inside older fields is read into its own, and written back as it was', async () => {
  const store = storeWith(RELEASED);
  assert.deepEqual(store.read(), {
    ...emptyState(),
    containers: { web: { ...emptyGuestState(), attempts: [FIRST, SECOND], kept: KEPT } },
    told: { 'decision web': 'healthy' },
    keptArchives: { web: ['nas:backup/a', 'nas:backup/b'] },
    damagedBackups: { 'backup/d': { at: 2, why: 'truncated' } },
    replacedOriginals: { 'backup/a': 1 },
    takesDown: { 'home/pve1': {}, 'home/pve3': {}, 'home/pve4': { f00d: 5 } },
    suspectFences: {
      'home/pve1': { at: 3, others: ['home/pve2'], hasMisreported: false },
      'home/pve3': { at: 4, others: [], hasMisreported: true },
    },
  });
  await store.update(() => undefined);
  assert.deepEqual(fileOf(store), RELEASED);
});

test('protected backups outlast an earlier release and the removal of their guest, but not their release', async () => {
  const store = storeWith({ ...RELEASED, containers: { web: GUEST } });
  assert.deepEqual(store.read().containers['web']?.kept, KEPT);
  await store.update(({ containers }) => void delete containers['web']);
  await store.update(({ containers }) => void (containers['web'] = emptyGuestState()));
  assert.deepEqual(store.read().containers['web']?.kept, KEPT);
  await store.update(({ containers }) => void delete containers['web']?.kept);
  assert.equal(store.read().containers['web']?.kept, undefined);
});

test('the fields of a later release survive an update', async () => {
  const later = {
    ...RELEASED,
    future: { a: 1 },
    containers: { ...RELEASED.containers, db: { ...GUEST, future: [2] } },
  };
  const store = storeWith(later);
  await store.update((state) => void (state.lastRunAt = 7));
  assert.deepEqual(fileOf(store), { ...later, lastRunAt: 7 });
});

test('alerts that 0.5.0 would end are stored beside its own, and keep the fields of a later release', async () => {
  const need = { since: 1, toldAt: 1, container: 'web', title: 'a', text: 'b' };
  const newerNeeds = { 'future web': { ...need, future: 1 }, 'jobs web': { ...need, release: '0.6.0' } };
  const stored = { ...RELEASED, needs: { 'down web': need }, newerNeeds };
  const store = storeWith(stored);
  assert.deepEqual(Object.keys(store.read().needs), ['down web', 'future web', 'jobs web']);
  await store.update((state) => void (state.lastRunAt = 7));
  assert.deepEqual(fileOf(store), { ...stored, lastRunAt: 7 });
});
