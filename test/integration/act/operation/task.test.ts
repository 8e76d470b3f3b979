/** Loses the response to a request. Its task must be adopted, or proven absent, before anything else happens. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { OperationContext } from '../../../../lib/act/operation/steps.ts';
import { runTask } from '../../../../lib/act/operation/task.ts';
import type { StepRecord } from '../../../../lib/model/operation.ts';
import type { PveApi } from '../../../../lib/pve/api.ts';
import { PveError } from '../../../../lib/util/errors.ts';
import { HOUR } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

interface Staged {
  readonly bench: ActEnvironment;
  readonly context: OperationContext;
  readonly record: StepRecord;
  readonly api: PveApi;
  /** Requests a vzstop of CT 101 on pve1 in a step. */
  readonly run: (issue: (api: PveApi) => Promise<string>) => Promise<void>;
  /** How many vzstop tasks were executed. */
  readonly asked: () => number;
}

function staged(t: TestContext): Staged {
  const bench = new ActEnvironment(t);
  const context = bench.operation();
  const record: StepRecord = {
    name: 'stop',
    status: 'started',
    startedAt: bench.clock.now(),
    endedAt: null,
    note: '',
    task: null,
  };
  context.op.steps.push(record);
  const { api } = bench;
  return {
    bench,
    context,
    record,
    api,
    run: (issue) =>
      bench.run(runTask(context, record, { cluster: 'home', node: 'pve1', vmid: 101, verb: 'stop', issue })),
    asked: () => bench.pve.writes.filter((w) => w.startsWith('vzstop')).length,
  };
}

const lost = (): PveError => new PveError('connection lost', { outcome: 'unknown' });

test('adopts the task at once if only the response was lost', async (t) => {
  const { bench, context, record, run, asked } = staged(t);
  const begun = bench.clock.now();
  await run(async (api) => {
    await api.stop('pve1', 101);
    throw lost();
  });
  assert.equal(asked(), 1);
  assert.equal(record.task?.exitstatus, 'OK');
  assert.equal(bench.journal(context.op.id).steps[0]?.task?.exitstatus, 'OK');
  assert.ok(bench.clock.now() - begun < 10_000);
});

test('the next run adopts the task of a request that was interrupted in a root shell', async (t) => {
  const { api, bench, context, record, run, asked } = staged(t);
  const controller = new AbortController();
  const stopped = runTask({ ...context, signal: controller.signal }, record, {
    cluster: 'home',
    node: 'pve1',
    vmid: 101,
    verb: 'stop',
    issue: async () => {
      await api.stop('pve1', 101);
      controller.abort(new Error('stopped by SIGTERM'));
      throw controller.signal.reason;
    },
  });
  await assert.rejects(bench.run(stopped), /SIGTERM/);
  assert.notEqual(record.task, null);
  await run(() => assert.fail('the task was requested twice'));
  assert.equal(asked(), 1);
});

test('repeats a lost request only once it can no longer arrive', async (t) => {
  const { bench, run, asked } = staged(t);
  const begun = bench.clock.now();
  let times = 0;
  await run((api) => {
    times += 1;
    return times === 1 ? Promise.reject(lost()) : api.stop('pve1', 101);
  });
  assert.equal(asked(), 1);
  assert.ok(bench.clock.now() - begun >= 60_000, 'longer than any proxy holds a request');
});

test('does not send a lost request a third time', async (t) => {
  const { record, run } = staged(t);
  let times = 0;
  await assert.rejects(
    run(() => {
      times += 1;
      return Promise.reject(lost());
    }),
    /connection lost; verified that no vzstop of CT 101 on pve1 was started/,
  );
  assert.equal(times, 2);
  assert.equal(record.task, null);
});

test('adopts the task of a late request although the repeated request is refused', async (t) => {
  const { bench, record, run, asked } = staged(t);
  let times = 0;
  await run(async (api) => {
    times += 1;
    if (times === 1) throw lost();
    await api.stop('pve1', 101);
    throw new PveError('CT 101 is locked', { outcome: 'refused', status: 500 });
  });
  assert.equal(asked(), 1);
  assert.equal(record.task?.exitstatus, 'OK');
  assert.deepEqual(bench.pve.copies(), []);
});

for (const skew of [-30 * HOUR, 30 * HOUR])
  test(`adopts the right task if the cluster's clock is off by ${skew / HOUR} h`, async (t) => {
    const { api, bench, run, asked } = staged(t);
    const plain = { ...api };
    api.tasks = async (node, filter, options) =>
      (await plain.tasks(node, { ...filter, since: filter.since - skew }, options)).map((task) => ({
        ...task,
        startedAt: task.startedAt + skew,
      }));
    // An earlier task of the same type, which is not ours.
    await bench.run(api.stop('pve1', 101));
    await bench.clock.advance(5_000);
    await bench.run(bench.pve.startByHand(101));
    await run(async (to) => {
      await to.stop('pve1', 101);
      throw lost();
    });
    assert.equal(asked(), 2);
    assert.deepEqual(bench.pve.copies(), []);
  });

test('does not adopt a task of another user', async (t) => {
  const { api, bench, record, run } = staged(t);
  const plain = { ...api };
  let theirs = '';
  api.tasks = async (...given) =>
    (await plain.tasks(...given)).map((task) => ({ ...task, ours: task.upid !== theirs }));
  let times = 0;
  await run(async (to) => {
    times += 1;
    if (times > 1) {
      await bench.pve.startByHand(101);
      return to.stop('pve1', 101);
    }
    theirs = await to.stop('pve1', 101);
    throw lost();
  });
  assert.equal(times, 2);
  assert.notEqual(record.task?.upid, theirs);
});

test('keeps the request in the journal, and does not repeat it, while the node does not respond', async (t) => {
  const { bench, record, run } = staged(t);
  let times = 0;
  await assert.rejects(
    run(() => {
      times += 1;
      bench.pve.cut('pve1');
      throw lost();
    }),
    (error) => {
      assert.ok(error instanceof PveError);
      assert.equal(error.outcome, 'unknown');
      assert.match(
        error.message,
        /^cannot determine whether the vzstop of CT 101 on pve1 took effect \(connection lost\)/,
      );
      return true;
    },
  );
  assert.equal(times, 1);
  assert.equal(record.task?.upid, null);
});

test('does not search for a task if the preparation fails', async (t) => {
  const { bench, context, record, asked } = staged(t);
  const begun = bench.clock.now();
  const prepare = (): Promise<void> => Promise.reject(lost());
  await assert.rejects(
    bench.run(
      runTask(context, record, {
        cluster: 'home',
        node: 'pve1',
        vmid: 101,
        verb: 'stop',
        prepare,
        issue: (api) => api.stop('pve1', 101),
      }),
    ),
    /connection lost$/,
  );
  assert.equal(asked(), 0);
  assert.ok(bench.clock.now() - begun < 1_000);
});
