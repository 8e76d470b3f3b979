/** Tests the smaller decisions about backups: notes, mode, encryption, owner, free space for a fresh one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encryptionKeyProblem } from '../../../lib/decide/backups/encryption.ts';
import { freshBackupGate } from '../../../lib/decide/backups/fresh-backup.ts';
import { identifyBackup } from '../../../lib/decide/backups/identity.ts';
import { formatBackupNotes, parseBackupNotes, type BackupNotes } from '../../../lib/decide/backups/notes.ts';
import { backupMode, type BackupModeInput } from '../../../lib/decide/backups/vzdump-mode.ts';
import { isPbsSnapshot } from '../../../lib/model/cluster/volid.ts';
import { textOf } from '../../../lib/util/advice.ts';
import {
  archivedOf,
  at,
  backupOf,
  containerOf,
  GIB,
  guestOf,
  copyOf,
  lineOf,
  MAC,
} from '../../support/decide/parts.ts';
import { world } from '../../support/decide/world.ts';

const NOTES: BackupNotes = {
  container: 'dns',
  epoch: 2,
  purpose: 'before a failover',
  operation: 'op-20261122T201647-a1b2c3',
};

test('backup notes are one line that states the purpose and can be parsed again', () => {
  const text = formatBackupNotes(NOTES);
  assert.equal(text, 'ProxWarden: dns epoch 2, before a failover, op-20261122T201647-a1b2c3');
  assert.deepEqual(parseBackupNotes(text), { container: 'dns', epoch: 2 });
  assert.deepEqual(parseBackupNotes(text.replace(/, .*,/, ', nightly,')), { container: 'dns', epoch: 2 });
  const longest = formatBackupNotes({ ...NOTES, container: 'x'.repeat(63), epoch: 999_999 });
  assert.ok(longest.length < 1024 && !/[\\{}\n]/.test(longest));
  assert.deepEqual(parseBackupNotes(longest), { container: 'x'.repeat(63), epoch: 999_999 });
});

test('notes stay ours with added lines, but not if our line is changed or embedded', () => {
  const text = formatBackupNotes(NOTES);
  assert.deepEqual(parseBackupNotes(`${text}\r\nthe last one with the old disk`), {
    container: 'dns',
    epoch: 2,
  });
  for (const other of [
    '',
    'nightly',
    `keep! ${text}`,
    `${text} keep!`,
    text.replace('dns', 'DNS'),
    `x\n${text}`,
  ])
    assert.equal(parseBackupNotes(other), null);
});

const MODE: BackupModeInput = {
  requested: 'auto',
  running: true,
  volumes: [
    { key: 'rootfs', storage: 'thin' },
    { key: 'mp0', storage: 'pool' },
  ],
  types: new Map([
    ['thin', 'lvmthin'],
    ['pool', 'zfspool'],
    ['local', 'dir'],
    ['nas', 'nfs'],
    ['pbs', 'pbs'],
    ['odd', 'storpool'],
  ]),
  target: 'pbs',
};
const onLocal = [{ key: 'rootfs', storage: 'local' }];

const modes: readonly (readonly [string, Partial<BackupModeInput>, string, RegExp | null])[] = [
  ['all volumes support snapshots', {}, 'snapshot', null],
  [
    'one can’t',
    { volumes: [...MODE.volumes, ...onLocal] },
    'suspend',
    /rootfs on local \(dir\) does not support snapshots/,
  ],
  ['a type that PVE does not ship', { volumes: [{ key: 'rootfs', storage: 'odd' }] }, 'snapshot', null],
  ['unknown storage types', { volumes: onLocal, types: new Map() }, 'snapshot', null],
  ['an explicit stop', { requested: 'stop', volumes: onLocal }, 'stop', null],
  ['an explicit suspend', { requested: 'suspend' }, 'suspend', /because the inventory sets that mode/],
  [
    'an explicit snapshot that PVE will not make',
    { requested: 'snapshot', volumes: onLocal },
    'snapshot',
    /suspend mode because/,
  ],
  ['no warning for a stopped guest', { running: false, volumes: onLocal }, 'suspend', null],
  ['onto NFS', { volumes: onLocal, target: 'nas' }, 'suspend', /loses ACLs and file capabilities/],
];
for (const [what, patch, mode, said] of modes)
  test(`mode: ${what}`, () => {
    const choice = backupMode({ ...MODE, ...patch });
    assert.equal(choice.mode, mode);
    if (said === null) assert.equal(choice.message, null);
    else assert.match(choice.message ?? '', said);
    assert.equal(choice.warn, patch.target === 'nas');
  });

test('an encrypted backup is checked against the key of this cluster', () => {
  const long = 'aa:bb:cc:dd:ee:ff:00:11:22:33';
  const pbs = (encryptionKey: string | null) => ({ storage: 'pbs', encryptionKey });
  assert.equal(encryptionKeyProblem(null, pbs(null)), null);
  assert.equal(encryptionKeyProblem(long, pbs(long.toUpperCase())), null);
  assert.equal(encryptionKeyProblem('aa:bb:cc:dd:ee:ff:00:11', pbs(long)), null);
  assert.equal(encryptionKeyProblem('1', pbs(long)), null);
  assert.match(
    encryptionKeyProblem(long, pbs(null)) ?? '',
    /storage pbs has no encryption key in this cluster/,
  );
  assert.match(
    encryptionKeyProblem(long, pbs('99:bb:cc:dd:ee:ff:00:11:22:33')) ?? '',
    /encrypted with key aa:bb:cc:dd:ee:ff:00:11, but storage pbs has key 99:bb:/,
  );
});

test('backup server snapshots are recognized by their volume ID', () => {
  assert.ok(isPbsSnapshot('pbs:backup/ct/101/2026-11-22T20:16:47Z'));
  assert.ok(isPbsSnapshot('pbs:backup/vm/101/2026-11-22T20:16:47Z'));
  for (const other of [
    'nas:backup/vzdump-lxc-101-2026_11_22-20_16_47.tar.zst',
    'pbs:backup/ct/101/2026-11-22T20:16:47',
  ])
    assert.ok(!isPbsSnapshot(other));
});

test('the contents of a backup determine which copy it belongs to', () => {
  const guest = containerOf();
  const original = { guest, current: copyOf(), macs: [MAC] };
  const copy = { guest, current: at('pve2/1000101@1'), macs: [MAC] };
  const ofCopy = backupOf({ vmid: 1_000_101, archived: archivedOf({ lineage: lineOf() }) });
  assert.deepEqual(identifyBackup(backupOf(), original), { kind: 'current', epoch: 0 });
  assert.deepEqual(identifyBackup(backupOf(), copy), { kind: 'retired', epoch: 0 });
  assert.deepEqual(identifyBackup(ofCopy, copy), { kind: 'current', epoch: 1 });
  assert.equal(identifyBackup(ofCopy, original).kind, 'unknown');
  // This backup has the same vmid and hostname, but belongs to another cluster on the same datastore.
  assert.equal(
    identifyBackup(backupOf({ archived: archivedOf({ macs: ['AA'] }) }), original).kind,
    'foreign',
  );
  assert.equal(identifyBackup(backupOf({ vmid: 901 }), original).kind, 'unknown');
  assert.equal(identifyBackup(backupOf({ archived: null, problem: 'x' }), original).kind, 'unknown');
  assert.equal(identifyBackup(backupOf(), { ...original, macs: [] }).kind, 'unknown');
});

/** The gate for a container on pve1 whose storage `nas` has `freeGib` free there. */
function room(patch: Readonly<Record<string, unknown>>, backups = [backupOf({ size: 10 * GIB })]) {
  const view = world().observation.clusters['home'];
  assert.ok(view !== undefined);
  const storages = view.storages.map((s) =>
    s.storage === 'nas' && s.node === 'pve1' ? { ...s, ...patch } : s,
  );
  const guests = [guestOf('pve1', 101, { diskUsed: 30 * GIB })];
  return freshBackupGate({ ...view, storages, guests }, containerOf(), 'nas', copyOf(), backups, {
    record: {},
    writer: 'backup',
  });
}
const free = (gib: number) => ({ total: 100 * GIB, used: (100 - gib) * GIB });

test('a running source is not stopped for a backup that does not fit', () => {
  assert.ok(room(free(12)).ok);
  assert.match(
    room(free(11)).evidence,
    /11 GiB free, and the new backup may need 12 GiB \(the last one was 10 GiB\)/,
  );
  assert.equal(room(free(11)).flip, 'free 1 GiB on nas');
  const older = backupOf({ volid: 'nas:backup/old', at: 1, size: 10 * GIB });
  assert.equal(
    textOf(room(free(11), [older, backupOf({ size: 10 * GIB })]).flip),
    'free 1 GiB on nas; to delete 10 GiB of older archives, run `pvesm free nas:backup/old` on pve1',
  );
});

test('without an earlier backup the disk usage counts, and an unknown size does not block', () => {
  assert.ok(room(free(30), []).ok);
  assert.match(room(free(29), []).evidence, /may need 30 GiB \(the used space on its disk\)/);
  assert.ok(room({ total: null, used: null }).ok);
  // Neither a backup that is being written nor one of another vmid predicts the size of the next one.
  assert.ok(
    room(free(30), [backupOf({ size: 50 * GIB, unfinished: 'x' }), backupOf({ vmid: 102, size: 90 * GIB })])
      .ok,
  );
});

test('a backup server stores only changes, so it blocks only when it is full', () => {
  assert.ok(room({ ...free(1), type: 'pbs' }).ok);
  assert.ok(!room({ ...free(0), type: 'pbs' }).ok);
  assert.ok(!room({ ...free(1), type: 'pbs' }, []).ok);
});

test('blocks if the source node cannot use the backup storage', () => {
  assert.match(room({ node: 'pve9' }).evidence, /the backup storage nas is not available on pve1/);
  assert.match(room({ active: false }).evidence, /not active on pve1/);
  assert.match(room({ content: ['rootdir'] }).evidence, /does not accept backups/);
});
