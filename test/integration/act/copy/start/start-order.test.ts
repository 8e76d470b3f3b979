/** Guests that are started together start in order of priority. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { waitForHigherPriority } from '../../../../../lib/act/copy/start/start-order.ts';
import { createOperation } from '../../../../../lib/act/operation/create.ts';
import { withHeartbeat } from '../../../../../lib/act/operation/heartbeat.ts';
import type { Operation } from '../../../../../lib/model/operation.ts';
import { MINUTE } from '../../../../support/decide/parts.ts';
import { ActEnvironment } from '../../environment.ts';

/** dns (priority 100) has to be started while an operation of db is running. */
function beside(t: TestContext, kind: Operation['kind'], priority: number) {
  const bench = new ActEnvironment(t);
  const { context, guest } = bench;
  const db = createOperation(
    context,
    { ...guest, name: 'db', priority },
    { kind, reason: 'x', action: null },
  );
  const own = bench.operation();
  const end = (): void => context.operations.save(Object.assign(db, { status: 'done', endedAt: 1 }));
  return {
    bench,
    db,
    end,
    own,
    waits: () => waitForHigherPriority(own),
    said: () => own.op.steps.at(-1)?.note,
  };
}

test('waits until a guest with higher priority has started', async (t) => {
  const { bench, end, waits, said } = beside(t, 'start', 1);
  const waiting = waits();
  await bench.clock.advance(20_000);
  assert.equal(said(), '');
  end();
  await bench.run(waiting);
  assert.match(said() ?? '', /^waited 2\d s for guests that start first \(priority\)$/);
});

test('does not wait for equal priority, other kinds of operation, or ended or abandoned operations', async (t) => {
  const equal = beside(t, 'start', 100);
  const moved = beside(t, 'failover', 1);
  const over = beside(t, 'start', 1);
  over.end();
  const gone = beside(t, 'start', 1);
  await gone.bench.clock.advance(2 * MINUTE);
  for (const { bench, waits, said } of [equal, moved, over, gone]) {
    await bench.run(waits());
    assert.equal(said(), undefined);
  }
});

test('stops waiting after ten minutes', async (t) => {
  const { bench, db, waits, said } = beside(t, 'start', 1);
  await bench.run(withHeartbeat({ ...bench.context, op: db }, waits));
  assert.match(said() ?? '', /^db did not start within 10 min; continuing without it$/);
});
