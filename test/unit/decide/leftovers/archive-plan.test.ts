/** Tests what an archive of an original lacks, and when it no longer justifies the overwrite. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  lossesOf,
  protectionLimitProblem,
  testPlaceOf,
  whyArchiveIsStale,
  type ArchiveEvidence,
} from '../../../../lib/decide/leftovers/archive-plan.ts';
import { uniqueData } from '../../../../lib/decide/leftovers/unique-data.ts';
import type { ArchivedConfig, Mount } from '../../../../lib/model/cluster/guest-config.ts';
import { at, backupOf, configOf } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const GIB = 1024 ** 3;

function mount(key: string, changes: Partial<Mount> = {}): Mount {
  const source = `local:101/vm-101-${key}.raw`;
  return { key, kind: 'volume', source, path: `/${key}`, bytes: GIB, backup: true, options: {}, ...changes };
}

const ROOT = mount('rootfs');
const PLAIN = configOf({ mounts: [ROOT] });
const BIND = mount('mp1', { kind: 'bind', source: '/srv/media', backup: false });

function lossNames(original: Partial<ArchivedConfig>, snapshots: string[] = [], successor = PLAIN): string[] {
  const input = {
    guest: world().container('dns'),
    original: { ...PLAIN, ...original },
    successor,
    unique: uniqueData({
      copy: { vmid: 101, description: '', config: { ...PLAIN, ...original } },
      history: { kind: 'partial' },
      snapshots,
      isOverwrite: true,
    }),
  };
  return lossesOf(input).map(({ name }) => name);
}

test('names every loss of an overwrite', () => {
  assert.deepEqual(lossNames({}), []);
  assert.deepEqual(lossNames({}, ['before-upgrade', 'vzdump']), ['snapshot:before-upgrade']);
  assert.deepEqual(lossNames({ mounts: [ROOT, mount('mp0', { backup: false })] }), ['mp0']);
  assert.deepEqual(lossNames({ unused: [mount('unused0', { backup: false })] }), ['unused0']);
  assert.deepEqual(lossNames({ excluded: [{ path: '/srv', by: 'the node' }] }), ['exclude-path']);
  assert.deepEqual(lossNames({ raw: [{ key: 'lxc.idmap', value: 'u 0 100000 65536' }] }), ['lxc.idmap']);
});

test('a bind mount is a loss only if the guest returns without it', () => {
  const mounts = [ROOT, BIND];
  assert.deepEqual(lossNames({ mounts }), ['mp1']);
  assert.deepEqual(lossNames({ mounts }, [], configOf({ mounts: [ROOT, mount('mp1')] })), ['mp1']);
  assert.deepEqual(lossNames({ mounts }, [], configOf({ mounts })), []);
});

test('five protected backups leave no room for an archive, unless the storage allows more', () => {
  const listed = (count: number) => [
    { protected: false },
    ...Array.from({ length: count }, () => ({ protected: true })),
  ];
  assert.equal(protectionLimitProblem('nas', null, listed(4)), null);
  assert.match(protectionLimitProblem('nas', null, listed(5)) ?? '', /nas allows 5 protected backups/);
  assert.equal(protectionLimitProblem('nas', 6, listed(5)), null);
  assert.equal(protectionLimitProblem('nas', -1, listed(9)), null);
});

test('the test restore prefers the home node, and needs free space', () => {
  const w = world();
  const guest = w.container('dns');
  const { restoreStorage } = guest.failover;
  const content = { backup: backupOf({ size: GIB }), rootUsed: null };
  const input = {
    original: at('pve1/101@0'),
    config: PLAIN,
    content,
    backupStorage: guest.backup.storage,
    reserved: new Map(),
  };
  const fill = (node: string): void => {
    for (const storage of w.view.storages) if (storage.node === node) storage.used = storage.total;
  };
  assert.deepEqual(testPlaceOf(guest, w.view, input), { node: 'pve1', storage: restoreStorage, missing: 0 });
  const reserved = new Map([[`home/pve1/${restoreStorage} need`, Infinity]]);
  assert.equal(testPlaceOf(guest, w.view, { ...input, reserved })?.node, 'pve2');
  fill('pve1');
  assert.equal(testPlaceOf(guest, w.view, input)?.node, 'pve2');
  fill('pve2');
  fill('pve3');
  assert.ok((testPlaceOf(guest, w.view, input)?.missing ?? 0) > GIB);
});

const DUMP = { upid: 'UPID:dump', type: 'vzdump', startedAt: 2_000 };
const ARCHIVE = { protected: true, verification: null, config: PLAIN };
const EVIDENCE: ArchiveEvidence = {
  original: at('pve1/101@0'),
  config: PLAIN,
  archive: ARCHIVE,
  upid: DUMP.upid,
  tasks: [
    { upid: 'UPID:start', type: 'vzstart', startedAt: 1_000 },
    DUMP,
    { ...DUMP, upid: 'UPID:job', startedAt: 3_000 },
  ],
};

test('an archive stays valid while the original is only backed up', () => {
  assert.equal(whyArchiveIsStale(EVIDENCE), null);
});

const STALE: readonly (readonly [RegExp, Partial<ArchiveEvidence>])[] = [
  [/no longer exists/, { archive: undefined }],
  [/no longer protected/, { archive: { ...ARCHIVE, protected: false } }],
  [/failed its verification/, { archive: { ...ARCHIVE, verification: 'failed' } }],
  [/no longer shows/, { tasks: [] }],
  [/has been used/, { tasks: [DUMP, { upid: 'UPID:start', type: 'vzstart', startedAt: DUMP.startedAt }] }],
  [/lacks mp0/, { config: configOf({ mounts: [ROOT, mount('mp0')] }) }],
];
for (const [why, change] of STALE)
  test(`an archive justifies no overwrite: ${why.source}`, () => {
    assert.match(whyArchiveIsStale({ ...EVIDENCE, ...change }) ?? '', why);
  });
