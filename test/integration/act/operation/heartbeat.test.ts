import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { takeOverOperation } from '../../../../lib/act/failover/execute.ts';
import { operationAgeMs } from '../../../../lib/act/operation/age.ts';
import { runStep } from '../../../../lib/act/operation/steps.ts';
import type { Owner } from '../../../../lib/state/lock/owner.ts';
import { openOperations, type OperationStore } from '../../../../lib/state/operations.ts';
import { MINUTE } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

/** The journals as opened by another ProxWarden host, whose processes are not visible from here. */
function elsewhere(bench: ActEnvironment): OperationStore {
  const self: Owner = { host: 'elsewhere.example', pid: 7, started: null };
  return openOperations(bench.dir, { clock: bench.clock, self });
}

test('a wait of hours does not make an operation too old to be resumed', async (t) => {
  const bench = new ActEnvironment(t);
  const own = bench.operation();
  let ageMs = Infinity;
  await bench.run(
    runStep(own, {
      name: 'wait for turn',
      async run({ runtime: { clock }, operations }) {
        await clock.sleep(125 * MINUTE);
        ageMs = operationAgeMs(operations.load(own.op.id), clock.now());
        return 'done';
      },
    }),
  );
  assert.equal(ageMs, 5 * MINUTE);
});

test('renews the lease every 30 s while a step runs', async (t) => {
  const bench = new ActEnvironment(t);
  const own = bench.operation();
  const seen: number[] = [];
  await bench.run(
    runStep(own, {
      name: 'hooks before',
      async run({ runtime, operations }) {
        for (let n = 0; n < 40; n += 1) {
          await runtime.clock.sleep(MINUTE / 2);
          seen.push(runtime.clock.now() - operations.load(own.op.id).lease.heartbeatAt);
        }
        return 'done';
      },
    }),
  );
  assert.ok(Math.max(...seen) <= MINUTE / 2, seen.join(' '));
  const last = bench.journal(own.op.id).lease.heartbeatAt;
  await bench.clock.advance(10 * MINUTE);
  assert.equal(bench.journal(own.op.id).lease.heartbeatAt, last, 'renewal stops when the step ends');
});

test('a failed heartbeat write does not end the step', async (t) => {
  const bench = new ActEnvironment(t);
  const own = bench.operation();
  const path = join(bench.dir, 'operations', `${own.op.id}.json`);
  const step = runStep(own, {
    name: 'hooks before',
    async run({ runtime, op, operations }) {
      rmSync(path);
      await runtime.clock.sleep(5 * MINUTE);
      // The disk works again, and only the owner of the operation may write its journal.
      assert.throws(() => operations.save(op), { name: 'StateError' });
      return 'waited to its end';
    },
  });
  await assert.rejects(bench.run(step), {
    name: 'StateError',
    message: /the journal of operation .* has disappeared/,
  });
});

test('takes over from another host only if its heartbeat stops, regardless of clock skew', async (t) => {
  const bench = new ActEnvironment(t);
  const theirs = elsewhere(bench);
  const draft = bench.operation();
  const { lease: _, ...rest } = draft.op;
  rmSync(join(bench.dir, 'operations', `${rest.id}.json`));
  const op = theirs.create({ ...rest, kind: 'restart' });
  // Our clock jumps an hour ahead, while the other owner's heartbeat continues.
  const beating = (async (): Promise<void> => {
    for (let n = 0; n < 8; n += 1) {
      await bench.clock.sleep(MINUTE / 2);
      theirs.renew(op);
    }
  })();
  const ahead = { now: () => bench.clock.now() + 60 * MINUTE, sleep: () => Promise.resolve() };
  const late = openOperations(bench.dir, { clock: ahead });
  const context = { ...bench.context, operations: late };
  assert.ok(late.isRemoteLeaseExpired(late.load(op.id)));
  await assert.rejects(bench.run(takeOverOperation(context, late.load(op.id))), { name: 'LockedError' });
  assert.equal(late.load(op.id).lease.host, 'elsewhere.example');
  await bench.run(beating);
  const begun = bench.clock.now();
  await bench.run(takeOverOperation(context, late.load(op.id)));
  assert.equal(late.load(op.id).lease.pid, process.pid, 'the heartbeat has stopped');
  assert.ok(bench.clock.now() - begun >= MINUTE);
});
