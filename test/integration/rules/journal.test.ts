/** Tests rule 6 (docs/dev/invariants.md). Each test fails when the rule is broken. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { beginOperation, executeOperation, takeOverOperation } from '../../../lib/act/failover/execute.ts';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import type { Event } from '../../../lib/model/events.ts';
import type { Operation } from '../../../lib/model/operation.ts';
import { PveError } from '../../../lib/util/errors.ts';
import { ActEnvironment } from '../act/environment.ts';

const PLANNED = { mode: 'planned' } as const;

/** The journals as they are on disk at this moment. */
function journals(bench: ActEnvironment): Map<string, string> {
  const folder = join(bench.dir, 'operations');
  return new Map(
    readdirSync(folder)
      .filter((name) => name.endsWith('.json'))
      .map((name) => [join(folder, name), readFileSync(join(folder, name), 'utf8')]),
  );
}

test('rule 6, journal first: a step is on disk before it is requested, and its UPID as soon as it is known', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const looked: string[] = [];
  bench.pve.onWrite = (call) => {
    const [op] = bench.context.operations.list().operations;
    assert.ok(op !== undefined, 'the operation is journalled');
    const step = op.steps.at(-1);
    assert.equal(step?.status, 'started', call);
    for (const earlier of op.steps.slice(0, -1)) {
      assert.equal(earlier.status, 'done', `${earlier.name} before ${call}`);
      assert.ok(earlier.task === null || earlier.task.upid !== null, `the UPID of ${earlier.name}`);
    }
    if (call.startsWith('vz')) {
      const { type, vmid, upid } = step.task ?? {};
      assert.deepEqual(`${type} ${vmid} ${upid}`, `${call.split(' ')[0]} ${call.split('/')[1]} null`);
    }
    looked.push(call);
    if (call.startsWith('vz')) void bench.clock.sleep(1_000).then(lookLater);
  };
  const running: (string | null | undefined)[] = [];
  const lookLater = (): void =>
    void running.push(bench.context.operations.list().operations[0]?.steps.at(-1)?.task?.upid);
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.ok(looked.length >= 8);
  assert.deepEqual(
    running.map((upid) => upid?.startsWith('UPID:')),
    [true, true, true, true, true],
    'while a task runs its UPID is on disk',
  );
});

/** Runs a planned failover, and kills the process at its n-th journaled write. The journal is as it was on disk then. */
async function killedAt(t: TestContext, call: string, when: 'before' | 'after'): Promise<ActEnvironment> {
  const bench = new ActEnvironment(t);
  await bench.look();
  const decision = await bench.decide(PLANNED);
  const op = await bench.run(beginOperation(bench.context, { guest: bench.guest, decision }));
  const controller = new AbortController();
  let left: Map<string, string> | null = null;
  bench.pve.onWrite = (write) => {
    // A killed process sends nothing.
    if (left !== null) throw new LabUnreachable('it', 'refused');
    if (write !== call) return;
    left = journals(bench);
    controller.abort(new Error('killed'));
    if (when === 'before') throw new LabUnreachable('it', 'refused');
  };
  const dying = { ...bench.context, signal: controller.signal };
  await assert.rejects(bench.run(executeOperation(dying, op)));
  assert.ok(left !== null, `${call} was requested`);
  for (const [path, text] of left as Map<string, string>) writeFileSync(path, text);
  bench.pve.onWrite = () => undefined;
  return bench;
}

const calls = [
  'vzshutdown pve1/101',
  'vzdump pve1/101',
  'config pve1/101 description,onboot',
  'config pve1/101 tags',
  'vzrestore pve2/1000101',
  'config pve2/1000101 description',
  'vzstart pve2/1000101',
  'config pve2/1000101 onboot',
];
for (const call of calls)
  for (const when of ['before', 'after'] as const)
    test(`rule 6, journal first: killed ${when} “${call}”, the next run resumes and requests no task twice`, async (t) => {
      const bench = await killedAt(t, call, when);
      const [op] = bench.context.operations.list().operations;
      assert.ok(op !== undefined);
      await bench.run(takeOverOperation(bench.context, op));
      const outcome = await bench.run(executeOperation(bench.context, op));
      assert.equal(outcome.status, 'done', outcome.text);
      assert.deepEqual(bench.pve.copies(), ['pve2/1000101']);
      assert.deepEqual(bench.pve.violations, []);
      const tasks = bench.pve.writes.filter((w) => w.startsWith('vz'));
      assert.equal(new Set(tasks).size, tasks.length, tasks.join());
    });

test('rule 6, journal first: a lost response leads to a read, not to a second request', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const { api } = bench;
  const plain = { ...api };
  api.restore = async (node, request) => {
    await plain.restore(node, request);
    throw new PveError('connection reset', { outcome: 'unknown' });
  };
  const { outcome } = await bench.act(PLANNED);
  assert.equal(outcome.status, 'done', outcome.text);
  assert.equal(bench.pve.writes.filter((w) => w.startsWith('vzrestore')).length, 1);
});

const KNOWN: Readonly<Record<string, (data: Operation['data']) => boolean>> = {
  'vzshutdown pve1/101': ({ weStopped, onboot }) => weStopped && onboot === true,
  'protect BACKUP': ({ weProtected }) => weProtected,
  'create group pw-guard-pve1': ({ guard }) => guard !== null,
  'vzrestore pve2/1000101': ({ vmid, target }) => vmid === 1_000_101 && target?.node === 'pve2',
  'config pve2/1000101 description': ({ startAsked, live }) => startAsked && live?.vmid === 1_000_101,
  'config pve1/101 description,tags': ({ back }) => back?.epoch === 3,
};

test('rule 6, journal first: the data for a rollback is on disk before the change is requested', async (t) => {
  const seen = new Set<string>();
  const look = (bench: ActEnvironment): void => {
    bench.pve.onWrite = (call) => {
      const [op] = bench.context.operations.list().operations;
      const name = call.replace(/ nas:\S+$/, ' BACKUP');
      const known = KNOWN[name];
      if (known === undefined || op === undefined) return;
      assert.ok(known(op.data), call);
      seen.add(name);
    };
  };
  // The guest is moved, and then rolled back, because no copy passes its checks.
  const moved = new ActEnvironment(t);
  await moved.look();
  look(moved);
  let broken = false;
  moved.pve.onChange(() => {
    if (broken || !moved.pve.copies().includes('pve2/1000101')) return;
    broken = true;
    moved.pve.breakService('dns');
  });
  await moved.act(PLANNED);
  const dead = new ActEnvironment(t, { failover: { proof: 'offline-accepted' } });
  await dead.look();
  dead.pve.kill('pve1');
  await dead.fail();
  look(dead);
  await dead.act();
  assert.deepEqual([...seen].toSorted(), Object.keys(KNOWN).toSorted());
});

test('rule 6, journal first: a step is in the journal before it is reported', async (t) => {
  const bench = new ActEnvironment(t, { failover: { maxAttempts: 1 } });
  await bench.look();
  bench.pve.onWrite = (call) => void (call.startsWith('vzrestore') && bench.pve.fill('local'));
  const told: string[] = [];
  const report = (event: Event): void => {
    if (event.kind !== 'step-started' && event.kind !== 'step-done' && event.kind !== 'step-failed') return;
    const step = bench.journal(event.operation).steps.find(({ name }) => name === event.step);
    assert.equal(step?.status, event.kind.slice('step-'.length), event.step);
    told.push(event.kind);
  };
  Object.assign(bench.context, { reporter: { report, end: () => Promise.resolve() } });
  await bench.act(PLANNED);
  assert.ok(told.includes('step-failed') && told.includes('step-done'));
});

test('rule 6, journal first: an operation ends in the state before it ends in its journal', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const { state } = bench.context;
  const before: string[] = [];
  const update: typeof state.update = (mutate) => {
    before.push(...bench.context.operations.list().operations.map(({ status }) => status));
    return state.update(mutate);
  };
  Object.assign(bench.context, { state: { ...state, update } });
  const { op } = await bench.act(PLANNED);
  assert.deepEqual([...new Set(before)], ['running']);
  assert.equal(bench.journal(op.id).status, 'done');
});

test('rule 6, journal first: a rollback that is killed is resumed as a rollback', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  const op = await bench.run(
    beginOperation(bench.context, { guest: bench.guest, decision: await bench.decide(PLANNED) }),
  );
  const killed = new AbortController();
  bench.pve.onWrite = (call) => {
    if (call.startsWith('vzdump')) bench.pve.fill('nas');
    if (call !== 'vzstart pve1/101') return;
    killed.abort(new Error('killed'));
    throw new LabUnreachable('pve1', 'refused');
  };
  await assert.rejects(bench.run(executeOperation({ ...bench.context, signal: killed.signal }, op)));
  bench.pve.onWrite = () => undefined;
  const outcome = await bench.run(executeOperation(bench.context, bench.journal(op.id)));
  assert.notEqual(outcome.status, 'done');
  assert.deepEqual(bench.pve.copies(), ['pve1/101']);
  assert.ok(!bench.pve.writes.some((write) => write.startsWith('vzrestore')));
});

test('rule 6, journal first: an operation that was interrupted before any change checks whether it is still needed', async (t) => {
  const hook = { path: '/etc/hooks/dns.sh', args: [], timeoutMs: 30_000 };
  const bench = new ActEnvironment(t, { hooks: { before: [hook] }, failover: { proof: 'offline-accepted' } });
  await bench.look();
  bench.pve.kill('pve1');
  await bench.fail();
  const op = await bench.run(
    beginOperation(bench.context, { guest: bench.guest, decision: await bench.decide() }),
  );
  const killed = new AbortController();
  const exec = (): Promise<never> => {
    killed.abort(new Error('killed'));
    return Promise.reject(new Error('killed'));
  };
  const runtime = { ...bench.context.runtime, exec };
  await assert.rejects(bench.run(executeOperation({ ...bench.context, runtime, signal: killed.signal }, op)));
  assert.equal(bench.journal(op.id).steps[0]?.status, 'done');
  bench.pve.revive('pve1');
  await bench.clock.advance(60_000);
  const outcome = await bench.run(executeOperation(bench.context, bench.journal(op.id)));
  assert.equal(outcome.status, 'cancelled', outcome.text);
  // The operation did not even prepare anything more.
  assert.deepEqual([bench.execs, bench.pve.copies()], [[], ['pve1/101']]);
});
