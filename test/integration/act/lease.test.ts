/** Tests leases that are renewed, and leases that another process has taken over. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backUpNow } from '../../../lib/act/backup/manual-backup.ts';
import { executeOperation, takeOverOperation } from '../../../lib/act/failover/execute.ts';
import { clearHandOver, recordHandOver } from '../../../lib/act/operation/hand-over.ts';
import { setConfig } from '../../../lib/act/operation/read-back.ts';
import { runTask } from '../../../lib/act/operation/task.ts';
import { openOperations, type OperationStore } from '../../../lib/state/operations.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { MINUTE } from '../../support/decide/parts.ts';
import { ActEnvironment } from './environment.ts';

const FAR = { host: 'elsewhere', pid: 7, started: null };

function elsewhere(bench: ActEnvironment, liveness: 'dead' | 'unknown'): OperationStore {
  return openOperations(bench.dir, { clock: bench.clock, self: FAR, liveness: () => liveness });
}

test('does not resend a write with a lost response after the operation was taken over', async (t) => {
  const bench = new ActEnvironment(t);
  const own = bench.operation();
  bench.pve.edit(101, { onboot: '0' });
  const api = own.apis.get('home');
  assert.ok(api !== undefined);
  let sent = 0;
  const deaf = {
    ...api,
    setConfig: () => {
      sent += 1;
      return Promise.reject(new PveError('no answer', { outcome: 'unknown' }));
    },
  };
  const writing = assert.rejects(
    setConfig(own, deaf, { node: 'pve1', vmid: 101 }, { onboot: true }),
    /was taken over by process 7 on elsewhere/,
  );
  await bench.clock.advance(5_000);
  const other = elsewhere(bench, 'dead');
  assert.ok(other.claim(other.load(own.op.id)));
  await bench.run(writing);
  assert.equal(sent, 1);
});

test('does not retry through another endpoint after the operation was taken over', async (t) => {
  const bench = new ActEnvironment(t);
  const own = bench.operation();
  const record = {
    name: 'stop',
    status: 'started',
    startedAt: 0,
    endedAt: null,
    note: '',
    task: null,
  } as const;
  own.op.steps.push({ ...record });
  const other = elsewhere(bench, 'dead');
  let sent = 0;
  const issue = (): Promise<never> => {
    sent += 1;
    assert.ok(other.claim(other.load(own.op.id)));
    return Promise.reject(new PveError('connection refused', { outcome: 'not-sent' }));
  };
  const task = { cluster: 'home', node: 'pve1', vmid: 101, verb: 'stop' as const, issue };
  await assert.rejects(bench.run(runTask(own, { ...record }, task)), /was taken over by process 7/);
  assert.equal(sent, 1);
});

test('renews the lease while waiting for an interrupted backup', async (t) => {
  // The backup takes more than half an hour.
  const bench = new ActEnvironment(t, {}, undefined, { throughputMiB: 0.05 });
  await bench.look();
  // The process that requested the backup is killed.
  const { runtime } = bench.context;
  const never = new Promise<void>(() => undefined);
  let killed = false;
  const sleep = (ms: number, signal?: AbortSignal): Promise<void> =>
    bench.clock.sleep(ms, signal).then(() => (killed ? never : undefined));
  const clock = { now: () => bench.clock.now(), sleep };
  void backUpNow({ ...bench.context, runtime: { ...runtime, clock } }, bench.guest);
  await bench.clock.advance(1_000);
  killed = true;
  const left = bench.context.operations.list().operations.at(-1);
  assert.ok(left !== undefined);
  await bench.run(takeOverOperation(bench.context, left));
  const going = executeOperation(bench.context, left);
  await bench.clock.advance(20 * MINUTE);
  const other = elsewhere(bench, 'unknown');
  const seen = other.load(left.id);
  assert.ok(bench.clock.now() - seen.lease.heartbeatAt <= MINUTE);
  assert.equal(other.isRemoteLeaseExpired(seen), false);
  assert.equal((await bench.run(going)).status, 'done');
});

test('a handed-over operation that returns normally does not count as interrupted', (t) => {
  const bench = new ActEnvironment(t);
  const own = bench.operation();
  const told = (): boolean => recordHandOver(own, own.op);
  assert.deepEqual([told(), told(), told()], [true, true, false]);
  // The process that gets the operation reads this in the journal.
  assert.deepEqual(bench.journal(own.op.id).handedOver, { times: 2, done: 0 });
  clearHandOver(own, own.op);
  assert.equal(bench.journal(own.op.id).handedOver, undefined);
  assert.equal(told(), true);
});
