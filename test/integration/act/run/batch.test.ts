/** Tests how a run executes its decisions: how many at a time, in which order, and what it leaves to the next run. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { beginOperation } from '../../../../lib/act/failover/execute.ts';
import { actionOf } from '../../../../lib/act/failover/failover.ts';
import { QueuedError, acquireRestoreSlot } from '../../../../lib/act/operation/restore-slot.ts';
import { executeDecisions } from '../../../../lib/act/run/batch.ts';
import type { Decision } from '../../../../lib/model/decision.ts';
import type { Operation } from '../../../../lib/model/operation.ts';
import { openOperations } from '../../../../lib/state/operations.ts';
import { FailedError } from '../../../../lib/util/errors.ts';
import { dueWorld, type World } from '../../../support/decide/world.ts';
import { ActEnvironment } from '../environment.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;

/** Five guests of the failed pve1, `a` first by priority: a, c, e go to pve2, b and d to pve3. */
function fleet(): World {
  const w = dueWorld();
  Object.assign(w.limits, { failoversPerRun: 9, failoversPerHour: 9 });
  delete w.guests['dns'];
  for (const [index, name] of NAMES.entries())
    w.has({
      name,
      vmid: 110 + index,
      priority: index + 1,
      nodes: [{ cluster: 'home', node: index % 2 === 0 ? 'pve2' : 'pve3' }],
    })
      .answers(name, 'silent')
      .failed(name);
  w.view.details = [];
  return w;
}

interface Batch {
  readonly bench: ActEnvironment;
  readonly decisions: readonly Decision[];
  /** The events in order: `+a` started, `a?` rechecked, `a:` restoring, `a.` restored, `-a` ended. */
  readonly log: string[];
  /** Takes ten seconds until its turn, a minute for the restore, and a minute for the rest. */
  readonly carry: (op: Operation) => Promise<void>;
  readonly notes: () => string[];
}

function batch(t: TestContext, change: (w: World) => unknown = () => undefined): Batch {
  const w = fleet();
  change(w);
  const bench = new ActEnvironment(t);
  Object.assign(bench.context, { inventory: w.inventory });
  const { clock, context } = bench;
  const log: string[] = [];
  const steps = async (op: Operation): Promise<void> => {
    log.push(`+${op.container}`);
    await clock.sleep(10_000);
    const guest = context.inventory.guests[op.container];
    assert.ok(guest !== undefined);
    await acquireRestoreSlot({ ...context, op, guest }, actionOf(op), () => {
      log.push(`${op.container}?`);
      return Promise.resolve();
    });
    log.push(`${op.container}:`);
    await clock.sleep(60_000);
    log.push(`${op.container}.`);
    op.data.restored = true;
    context.operations.save(op);
    context.slotSignal.over();
    await clock.sleep(60_000);
    log.push(`-${op.container}`);
    op.status = 'done';
    op.endedAt = clock.now();
    context.operations.save(op);
  };
  const carry = (op: Operation): Promise<void> => context.slotSignal.carrying(op.id, () => steps(op));
  const notes = (): string[] =>
    bench.events.flatMap((e) => (e.kind === 'note' ? [`${e.container ?? ''}: ${e.text}`] : []));
  return { bench, decisions: w.decisions(), log, carry, notes };
}

test('restores one guest per node at a time, by priority, and prepares the next one meanwhile', async (t) => {
  const { bench, decisions, log, carry } = batch(t);
  await bench.run(executeDecisions(bench.context, decisions, carry));
  assert.deepEqual(log.slice(0, 6), ['+a', '+b', '+c', '+d', 'a:', 'b:']);
  assert.deepEqual(
    log.filter((one) => /^[ace]|[+-][ace]/.test(one)),
    ['+a', '+c', 'a:', 'a.', '+e', 'c:', '-a', 'c.', 'e:', '-c', 'e.', '-e'],
  );
  assert.deepEqual(
    log.filter((one) => /^[bd][:.]|[+-][bd]/.test(one)),
    ['+b', '+d', 'b:', 'b.', 'd:', '-b', 'd.', '-d'],
  );
});

test('restores at most two guests per storage, whatever the limit per node', async (t) => {
  const { bench, decisions, log, carry } = batch(t, (w) => Object.assign(w.limits, { restoresPerNode: 9 }));
  await bench.run(executeDecisions(bench.context, decisions, carry));
  assert.deepEqual(
    log.filter((one) => one.endsWith(':') || one.endsWith('.')),
    ['a:', 'b:', 'a.', 'c:', 'b.', 'd:', 'c.', 'e:', 'd.', 'e.'],
  );
});

test('reports once what a queued guest is waiting for', async (t) => {
  const { bench, decisions, carry, notes } = batch(t);
  await bench.run(executeDecisions(bench.context, decisions, carry));
  assert.deepEqual(notes(), [
    'e: queued (a, c are next on pve2, and the limit is 1 (limits.restoresPerNode)); starting when a slot is free',
  ]);
});

test('hands over only as many operations as the limits allow, and reports the rest as queued', async (t) => {
  const { bench, decisions, notes } = batch(t);
  const handed: string[] = [];
  await bench.run(executeDecisions(bench.context, decisions, (op) => void handed.push(op.container)));
  assert.deepEqual(handed, ['a', 'b', 'c', 'd'], 'per slot, one restoring and one queued');
  assert.equal(bench.context.operations.list().operations.length, 4);
  assert.equal(notes().filter((n) => n.endsWith('starting when a slot is free')).length, 1);
});

test('operations of another process count toward the limits', async (t) => {
  const { bench, decisions, log, carry, notes } = batch(t);
  const others = openOperations(bench.dir, {
    clock: bench.clock,
    self: { host: 'other', pid: 1, started: '1' },
    liveness: () => 'alive',
  });
  const [first] = decisions;
  assert.ok(first !== undefined);
  const another = { ...bench.context, operations: others };
  const guest = bench.context.inventory.guests['a'];
  assert.ok(guest !== undefined);
  const op = await bench.run(beginOperation(another, { guest, decision: first }));
  op.data.turn = true;
  others.save(op);
  const restore = async (): Promise<void> => {
    await bench.clock.sleep(100_000);
    log.push('a.');
    op.data.restored = true;
    others.save(op);
  };
  const over = restore();
  await bench.run(executeDecisions(bench.context, decisions.slice(1), carry));
  await over;
  assert.deepEqual(
    log.filter((one) => /[ac]/.test(one)),
    // An operation whose process has exited keeps its slot too, so this needs no heartbeat.
    ['+c', 'c?', 'a.', 'c:', 'c.', '-c'],
  );
  assert.match(
    notes()[0] ?? '',
    /^e: queued \(a is being restored on pve2 and c is next, and the limit is 1/,
  );
});

test('rechecks the limit under the lock, so that two concurrent runs cannot take the same slot', async (t) => {
  const { bench, decisions } = batch(t);
  const at = (name: string) => {
    const decision = decisions.find((d) => d.container === name);
    const guest = bench.context.inventory.guests[name];
    assert.ok(decision !== undefined && guest !== undefined);
    return { decision, guest };
  };
  for (const name of ['a', 'b', 'c', 'd']) await bench.run(beginOperation(bench.context, at(name)));
  await assert.rejects(bench.run(beginOperation(bench.context, at('e'))), QueuedError);
});

test('operations get a restore slot one at a time, in the order in which they started', async (t) => {
  const { bench, decisions } = batch(t);
  const guest = bench.context.inventory.guests['a'];
  assert.ok(guest !== undefined);
  const made: Operation[] = [];
  for (const decision of decisions.slice(0, 4)) {
    const its = bench.context.inventory.guests[decision.container];
    assert.ok(its !== undefined);
    made.push(await bench.run(beginOperation(bench.context, { guest: its, decision })));
    await bench.clock.advance(1000);
  }
  const [a, , c] = made;
  assert.ok(a !== undefined && c !== undefined);
  const take = (op: Operation): Promise<void> =>
    bench.context.slotSignal.carrying(op.id, () =>
      acquireRestoreSlot({ ...bench.context, op, guest }, actionOf(op), () => Promise.resolve()),
    );
  const waiting = take(c);
  await bench.run(take(a));
  assert.deepEqual([a.data.turn, c.data.turn], [true, false]);
  // No process executes a any more, so it would never end.
  await assert.rejects(
    bench.run(waiting),
    /a is being restored on pve2.*this run does not resume that operation/,
  );
  assert.equal(bench.context.operations.load(c.id).data.turn, false);
});

test('a pause cancels operations that wait for a restore slot', async (t) => {
  const { bench, decisions, carry } = batch(t);
  const acting = executeDecisions(bench.context, decisions.slice(0, 3), carry);
  const expected = assert.rejects(acting, /paused by anna.*; nothing was restored/);
  await bench.clock.advance(20_000);
  const brake = { by: 'anna', since: bench.clock.now(), until: null, reason: '' };
  await bench.run(bench.context.state.update((s) => void (s.paused = brake)));
  await bench.run(expected);
});

test('a bug in one operation lets the started ones finish, and prevents new ones', async (t) => {
  const { bench, decisions, log, carry } = batch(t);
  const failing = (op: Operation): Promise<void> =>
    op.container === 'a'
      ? bench.clock.sleep(1000).then(() => Promise.reject(new FailedError('a bug')))
      : carry(op);
  await assert.rejects(bench.run(executeDecisions(bench.context, decisions, failing)), /a bug/);
  assert.deepEqual(
    log.filter((one) => /[bd]/.test(one)),
    ['+b', '+d', 'b:', 'b.', 'd:', '-b', 'd.', '-d'],
  );
  assert.ok(!log.includes('+e'));
});

test('an interrupt starts no queued operation, and throws the error of the interrupted one', async (t) => {
  const { bench, decisions, log } = batch(t);
  const controller = new AbortController();
  const context = { ...bench.context, signal: controller.signal };
  const carry = async (op: Operation): Promise<void> => {
    log.push(`+${op.container}`);
    try {
      await bench.clock.sleep(3_600_000, controller.signal);
    } catch {
      throw new FailedError(`${op.container} was interrupted`);
    }
  };
  const acting = executeDecisions(context, decisions, carry);
  const expected = assert.rejects(acting, /a was interrupted/);
  await bench.clock.advance(10_000);
  controller.abort(new Error('SIGINT'));
  await bench.run(expected);
  assert.deepEqual(log, ['+a', '+b', '+c', '+d']);
});
