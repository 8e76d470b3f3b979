/** Creating, protecting and pruning backups. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listGuestBackups } from '../../../lib/act/backup/list.ts';
import { backUpNow, describeBackup } from '../../../lib/act/backup/manual-backup.ts';
import { planPrune, pruneNow } from '../../../lib/act/backup/prune.ts';
import type { RemovalResult } from '../../../lib/act/operation/batch-removal.ts';
import { formatBackupNotes, parseBackupNotes } from '../../../lib/decide/backups/notes.ts';
import type { BackupView } from '../../../lib/model/cluster/storage.ts';
import { taskName } from '../../../lib/model/operation.ts';
import { BlockedError, PveError } from '../../../lib/util/errors.ts';
import { MINUTE, NOW } from '../../support/decide/parts.ts';
import { refusal } from './cluster.ts';
import { ActEnvironment, SPEC } from './environment.ts';

const NOTES = formatBackupNotes({
  container: 'dns',
  epoch: 0,
  purpose: 'by hand',
  operation: 'op-20261122T100000-aaaaaa',
});
const KEEP = { keep: { last: 1, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 }, all: false };

async function looked(
  t: ConstructorParameters<typeof ActEnvironment>[0],
  mode: 'auto' | 'snapshot' = 'auto',
  lab: ConstructorParameters<typeof ActEnvironment>[3] = {},
) {
  const made = new ActEnvironment(t, { backup: { mode } }, undefined, lab);
  await made.look();
  return made;
}

function told(b: ActEnvironment): string {
  return b.events.map((event) => ('text' in event ? event.text : '')).join('\n');
}

test('chooses the backup mode by the storages of the volumes, reports it, and writes the backup notes', async (t) => {
  const b = await looked(t);
  const dump = t.mock.method(b.api, 'vzdump');
  assert.match(
    await b.run(describeBackup(b.context, b.guest)),
    /^would back up dns \(CT 101 on pve1\) to nas; using suspend mode /,
  );
  assert.equal(dump.mock.callCount(), 0);
  await b.run(backUpNow(b.context, b.guest));
  const request = dump.mock.calls[0]?.arguments[1];
  assert.equal(request?.mode, 'suspend');
  assert.equal(request?.prune, false);
  assert.deepEqual(parseBackupNotes(request?.notes ?? ''), { container: 'dns', epoch: 0 });
  assert.match(told(b), /rootfs on local \(dir\) does not support snapshots/);
});

test('an explicit mode wins, and unreadable storages leave the choice to Proxmox VE', async (t) => {
  const explicit = await looked(t, 'snapshot');
  const first = t.mock.method(explicit.api, 'vzdump');
  await explicit.run(backUpNow(explicit.context, explicit.guest));
  assert.equal(first.mock.calls[0]?.arguments[1].mode, 'snapshot');
  const unread = await looked(t);
  t.mock.method(unread.api.inspect, 'storages', () =>
    Promise.reject(new PveError('403', { outcome: 'refused', status: 403 })),
  );
  const second = t.mock.method(unread.api, 'vzdump');
  await unread.run(backUpNow(unread.context, unread.guest));
  assert.equal(second.mock.calls[0]?.arguments[1].mode, 'snapshot');
});

test('lets Proxmox VE prune a storage at its retention limit, and reports that', async (t) => {
  const storages = SPEC.storages.map((storage) => ({ ...storage, pruneBackups: 'keep-last=1' }));
  const b = await looked(t, 'auto', { storages });
  const dump = t.mock.method(b.api, 'vzdump');
  await b.run(backUpNow(b.context, b.guest));
  assert.deepEqual(
    dump.mock.calls.map((call) => call.arguments[1].prune),
    [false, true],
  );
  assert.match(told(b), /nas has reached its retention limit for CT 101/);
});

test('rejects a missing or incomplete backup although its task succeeded', async (t) => {
  for (const [change, why] of [
    [() => [], /is not on nas, although vzdump succeeded/],
    [(all) => all.map((one) => ({ ...one, unfinished: 'cut' })), /is incomplete, although .*: cut/],
  ] as readonly (readonly [(all: BackupView[]) => BackupView[], RegExp])[]) {
    const b = await looked(t);
    const api = b.api;
    const plain = { ...api };
    api.backups = async (...asked) => change(await plain.backups(...asked));
    await assert.rejects(b.run(backUpNow(b.context, b.guest)), why);
  }
});

test('does not retry a backup that failed for another reason', async (t) => {
  const b = await looked(t);
  b.pve.fill('nas');
  await assert.rejects(b.run(backUpNow(b.context, b.guest)), /no space left/);
  assert.deepEqual(b.pve.writes, ['vzdump pve1/101']);
});

test('uses a backup that cannot be protected, and removes no protection afterwards', async (t) => {
  const b = new ActEnvironment(t, { failover: { proof: 'offline-accepted' } });
  await b.look();
  b.pve.kill('pve1');
  await b.fail();
  const why = "The number of protected backups per guest is limited to 5 on storage 'nas'";
  b.pve.onWrite = (call) => (call.startsWith('protect ') ? refusal(why) : undefined);
  const { op, outcome } = await b.act();
  assert.equal(outcome.status, 'done');
  assert.match(outcome.text, /warning: nas:backup\/\S+ could not be protected .* limited to 5/);
  assert.deepEqual(b.pve.copies(), ['pve2/1000101']);
  assert.equal(b.journal(op.id).data.weProtected, false);
  assert.ok(!b.pve.writes.some((call) => call.startsWith('unprotect')));
});

/** `dns` has three ProxWarden backups (10, 20 and 30 minutes old), and another from an hour ago. */
function withThree(t: ConstructorParameters<typeof ActEnvironment>[0]): Promise<ActEnvironment> {
  const ours = [10, 20, 30].map((minutes) => ({ ageSeconds: minutes * 60, notes: NOTES }));
  const backups = [{ ageSeconds: 3600 }, ...ours].map((one) => ({ vmid: 101, storage: 'nas', ...one }));
  return looked(t, 'auto', { backups });
}

/** The backup created this many minutes before the test starts. */
function volid(minutes: 10 | 20 | 30): string {
  return `nas:backup/vzdump-lxc-101-2026_11_22-11_${60 - minutes}_00.tar.zst`;
}

async function pruned(b: ActEnvironment): Promise<RemovalResult> {
  const found = await b.run(listGuestBackups(b.context, b.guest));
  return b.run(pruneNow(b.context, b.guest, found, planPrune(b.context, b.guest, found, KEEP)));
}

/** The ages of the remaining backups at the start of the test, in minutes. */
function left(b: ActEnvironment): number[] {
  return b.pve
    .status()
    .backups.map(({ at }) => (NOW - at) / MINUTE)
    .toSorted((a, c) => c - a);
}

test('prune deletes the oldest backup first, and journals each deletion', async (t) => {
  const b = await withThree(t);
  const { removed, failures } = await pruned(b);
  assert.deepEqual(failures, []);
  assert.deepEqual(removed, [volid(30), volid(20)]);
  assert.deepEqual(left(b), [60, 10]);
  const op = b.context.operations.list().operations.at(-1);
  assert.deepEqual([op?.kind, op?.status], ['prune', 'done']);
  assert.deepEqual(
    op?.steps.map((s) => [s.name, s.status, s.task?.type]),
    [
      [`remove ${volid(30)}`, 'done', 'imgdel'],
      [`remove ${volid(20)}`, 'done', 'imgdel'],
    ],
  );
  assert.deepEqual((await pruned(b)).removed, []);
});

test('prune keeps a backup that was protected after the decision, and deletes the others', async (t) => {
  const b = await withThree(t);
  const content = '/nodes/pve1/storage/nas/content';
  b.pve.onWrite = async (call) => {
    if (call === `delete ${volid(30)}`)
      await b.pve.admin('PUT', `${content}/${volid(20)}`, { protected: '1' });
  };
  const { removed, failures } = await pruned(b);
  assert.deepEqual(removed, [volid(30)]);
  assert.deepEqual(failures, [`${volid(20)}: the backup is now protected`]);
  assert.equal(b.context.operations.list().operations.at(-1)?.status, 'failed');
});

test('prune accepts a backup that is already gone, and reads back after a lost response', async (t) => {
  const b = await withThree(t);
  const found = await b.run(listGuestBackups(b.context, b.guest));
  const entries = planPrune(b.context, b.guest, found, KEEP);
  await b.run(b.pve.task('DELETE', `/nodes/pve1/storage/nas/content/${volid(30)}`));
  const plain = { ...b.api };
  t.mock.method(b.api, 'deleteBackup', async (node: string, which: string) => {
    await plain.deleteBackup(node, which);
    await b.clock.sleep(5_000);
    throw new PveError('connection lost', { outcome: 'unknown' });
  });
  const { removed, failures } = await b.run(pruneNow(b.context, b.guest, found, entries));
  assert.deepEqual([removed.length, failures], [2, []]);
  assert.deepEqual(left(b), [60, 10]);
});

test('prune reports a refused deletion, and the backup remains', async (t) => {
  const b = await withThree(t);
  b.pve.onWrite = (call) => (call.startsWith('delete') ? refusal('Permission check failed', 403) : undefined);
  const { removed, failures } = await pruned(b);
  assert.deepEqual(removed, []);
  assert.equal(failures.length, 2);
  assert.match(failures[0] ?? '', /^nas:backup\/\S+-11_30_00.tar.zst: .*Permission check failed/);
  assert.equal(left(b).length, 4);
});

test('prune keeps a backup that a running operation uses', async (t) => {
  const b = await withThree(t);
  const other = b.operation({ volid: volid(20) });
  const found = await b.run(listGuestBackups(b.context, b.guest));
  const entries = planPrune(b.context, b.guest, found, KEEP);
  assert.equal(entries.find((e) => e.backup.volid === volid(20))?.why, 'in use by an operation');
  // No other backup of the guest is pruned either while the operation runs.
  await assert.rejects(b.run(pruneNow(b.context, b.guest, found, entries)), new RegExp(other.op.id));
});

test('nothing is pruned while the current copy is unknown', async (t) => {
  const b = await withThree(t);
  await b.run(b.pve.restore('pve2', 1_000_101, { tags: 'proxwarden' }));
  b.pve.cut('pve2');
  const found = await b.run(listGuestBackups(b.context, b.guest));
  assert.throws(() => planPrune(b.context, b.guest, found, KEEP), BlockedError);
});

test("the removal of a VM's backup is journaled as a task of a VM", async (t) => {
  const b = await withThree(t);
  const found = await b.run(listGuestBackups(b.context, b.guest));
  const plan = planPrune(b.context, b.guest, found, KEEP);
  await b.run(pruneNow(b.context, b.guest, { ...found, current: { ...found.current, type: 'qemu' } }, plan));
  const task = b.context.operations.list().operations.at(-1)?.steps[0]?.task;
  assert.ok(task != null);
  assert.match(taskName(task), /^imgdel of VM 101 /);
});
