/** Tests which errors a run tolerates when it continues a recovery whose command has ended. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { continueRecoveries } from '../../../../lib/act/run/recoveries.ts';
import { observe } from '../../../../lib/observe/observe.ts';
import { FailedError, LockedError } from '../../../../lib/util/errors.ts';
import { ActEnvironment } from '../environment.ts';

/** Continues the recovery of `dns`, while taking it over throws `error`. */
async function continueWith(t: TestContext, error: Error): Promise<ActEnvironment> {
  const bench = new ActEnvironment(t);
  const { context, clock } = bench;
  const since = clock.now();
  const lease = { host: 'other', pid: 1, started: '1', heartbeatAt: since };
  const requests = [{ container: 'dns', mode: 'by-hand' } as const];
  await bench.run(
    context.state.update((s) => {
      s.recoveries = [{ place: 'home/pve1', since, lease, isConfirmed: false, requests }];
    }),
  );
  await clock.advance(120_000);
  const observation = await bench.run(observe({ ...context, state: context.state.read() }));
  const onObserved = (): never => {
    throw error;
  };
  await bench.run(continueRecoveries({ ...context, onObserved }, observation, []));
  return bench;
}

test('a failed step is reported, and the recovery stays for the next run', async (t) => {
  const bench = await continueWith(t, new FailedError('the storage is offline'));
  const warnings = bench.events.filter((event) => event.kind === 'note' && event.level === 'warn');
  assert.equal(warnings.length, 1);
  assert.equal(bench.context.state.read().recoveries?.length, 1);
});

for (const error of [new TypeError('a bug'), new LockedError('the lock was lost')])
  test(`a ${error.name} ends the run`, (t) => assert.rejects(continueWith(t, error), error));
