/** Interrupts a manual backup or restore, and checks which tasks continue, which are stopped, and what the journal records. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { backUpNow } from '../../../../lib/act/backup/manual-backup.ts';
import { restoreManually } from '../../../../lib/act/copy/restore/manual-restore.ts';
import { executeOperation, takeOverOperation } from '../../../../lib/act/failover/execute.ts';
import type { Operation } from '../../../../lib/model/operation.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import { FailedError, PveError } from '../../../../lib/util/errors.ts';
import { backupOf } from '../../../support/decide/parts.ts';
import { BACKUP } from '../cluster.ts';
import { ActEnvironment } from '../environment.ts';

/** Interrupts `work` a second after its first task was requested. */
async function interrupted(
  bench: ActEnvironment,
  work: (context: ActEnvironment['context']) => Promise<unknown>,
): Promise<{ error: unknown; op: Operation }> {
  const controller = new AbortController();
  bench.pve.onWrite = () => {
    bench.pve.onWrite = () => undefined;
    bench.clock.sleep(1_000).then(
      () => controller.abort(new Error('stopped by SIGINT')),
      () => undefined,
    );
  };
  const result = bench.run(work({ ...bench.context, signal: controller.signal }));
  const error: unknown = await result.then(
    () => null,
    (reason: unknown) => reason,
  );
  const op = bench.context.operations.list().operations.at(-1);
  assert.ok(op !== undefined);
  return { error, op };
}

const backUp = (bench: ActEnvironment) => (context: ActEnvironment['context']) =>
  backUpNow(context, bench.guest);

/** Lets the next run resume the operation. */
async function resumed(bench: ActEnvironment, op: Operation): Promise<Operation> {
  await bench.run(takeOverOperation(bench.context, op));
  await bench.run(executeOperation(bench.context, op));
  return bench.journal(op.id);
}

function told(bench: ActEnvironment): string {
  return bench.events.map((event) => ('text' in event ? event.text : '')).join('\n');
}

async function looked(
  t: TestContext,
  entry?: ConstructorParameters<typeof ActEnvironment>[1],
): Promise<ActEnvironment> {
  // The interrupted task takes half a minute.
  const bench = new ActEnvironment(t, entry, undefined, { throughputMiB: 3 });
  await bench.look();
  return bench;
}

test('an interrupted backup stops its task, and waits for it to end', async (t) => {
  const bench = await looked(t);
  const { error, op } = await interrupted(bench, backUp(bench));
  assert.ok(error instanceof FailedError);
  assert.match(error.message, /was interrupted; the vzdump of CT 101 on pve1 was stopped$/);
  assert.equal(op.status, 'cancelled');
  assert.deepEqual(bench.pve.writes, ['vzdump pve1/101', 'stop task vzdump']);
  assert.match(told(bench), /stopping the vzdump .*; press Ctrl-C again to leave it running/);
  assert.equal(bench.pve.status().backups.length, 1, 'no archive is left behind');
});

test('an interrupted backup is done if its task succeeds before it can be stopped', async (t) => {
  const bench = await looked(t);
  const { api } = bench;
  const plain = { ...api };
  api.stopTask = async (upid) => {
    await bench.clock.sleep(60_000);
    return plain.stopTask(upid);
  };
  const { error, op } = await interrupted(bench, backUp(bench));
  assert.equal(error, null);
  assert.equal(op.status, 'done');
  assert.equal(bench.pve.status().backups.length, 2);
});

test('an interrupted backup reports a lock that its task left behind', async (t) => {
  const bench = await looked(t);
  const { api } = bench;
  const plain = { ...api };
  api.stopTask = async (upid) => {
    await plain.stopTask(upid);
    while (bench.pve.config(101).lock !== null) await bench.clock.sleep(100);
    bench.pve.edit(101, { lock: 'backup' });
  };
  const { error } = await interrupted(bench, backUp(bench));
  assert.ok(error instanceof FailedError);
  assert.match(
    error.message,
    /was stopped, and CT 101 is still locked \(backup\); run `perl .*thaw\(101\)'` to thaw it, then `pct unlock 101` on pve1$/,
  );
});

test('a backup task that cannot be stopped continues, and the next run waits for it', async (t) => {
  const bench = await looked(t);
  const { api } = bench;
  api.stopTask = () => Promise.reject(new PveError('no such right', { outcome: 'refused', status: 403 }));
  const { error, op } = await interrupted(bench, backUp(bench));
  assert.ok(error instanceof FailedError);
  assert.match(error.message, /was interrupted; the vzdump of CT 101 on pve1 is still running$/);
  assert.match(
    textOf(error.hint ?? ''),
    /waits for the task to finish; to stop it, run `pvesh delete '\/nodes\/pve1\/tasks\/UPID:pve1:/,
  );
  assert.equal(op.status, 'running');
  const after = await resumed(bench, op);
  assert.equal(after.status, 'done');
  assert.match(after.steps[0]?.note ?? '', /^nas:backup\//);
  assert.equal(bench.pve.writes.length, 1, 'nothing was requested twice');
});

test('an interrupted backup in stop mode continues, so that vzdump restarts the guest', async (t) => {
  const bench = await looked(t, { backup: { mode: 'stop' } });
  const { error, op } = await interrupted(bench, backUp(bench));
  assert.ok(error instanceof FailedError);
  assert.match(error.message, /is still running$/);
  assert.equal(op.status, 'running');
  assert.deepEqual(bench.pve.writes, ['vzdump pve1/101']);
});

test('an interrupted restore continues, and the next run records its result', async (t) => {
  const bench = await looked(t);
  const { error, op } = await interrupted(bench, (context) =>
    restoreManually(context, {
      guest: bench.guest,
      backup: backupOf({ volid: BACKUP }),
      to: { cluster: 'home', node: 'pve2' },
      vmid: 901,
      type: undefined,
      startAfter: null,
      epoch: 0,
      sourceAlive: true,
    }),
  );
  assert.ok(error instanceof FailedError);
  assert.match(error.message, /the vzrestore of CT 901 on pve2 is still running$/);
  assert.equal(op.status, 'running');
  const after = await resumed(bench, op);
  assert.equal(after.status, 'done');
  assert.deepEqual([bench.pve.copies(), bench.pve.vmids()], [['pve1/101'], [101, 901]]);
});

test('a backup is cancelled if it is interrupted before its request arrives', async (t) => {
  const bench = await looked(t);
  const { api } = bench;
  const controller = new AbortController();
  api.vzdump = async () => {
    controller.abort(new Error('stopped by SIGTERM'));
    throw new PveError('given up', { outcome: 'unknown' });
  };
  const context = { ...bench.context, signal: controller.signal };
  await assert.rejects(
    bench.run(backUpNow(context, bench.guest)),
    /was interrupted; none of its tasks is running$/,
  );
  const [op] = bench.context.operations.list().operations;
  assert.equal(op?.status, 'cancelled');
});

test('a backup interrupted three hours ago does not cause the error state', async (t) => {
  const bench = await looked(t);
  const { op } = await interrupted(bench, (context) =>
    backUpNow(
      { ...context, inventory: context.inventory },
      { ...bench.guest, backup: { ...bench.guest.backup, mode: 'stop' } },
    ),
  );
  await bench.clock.advance(3 * 3_600_000);
  const after = await resumed(bench, op);
  assert.equal(after.status, 'done');
  assert.equal(bench.context.state.read().containers['dns']?.error ?? null, null);
});
