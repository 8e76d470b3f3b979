import assert from 'node:assert/strict';
import { test } from 'node:test';
import { trackOperations } from '../../../../lib/act/run/operations.ts';
import { resumeBeside } from '../../../../lib/cli/run/run-once.ts';
import { singleRun } from '../../../../lib/cli/run/series.ts';
import { draftOperation } from '../../../support/state/fixtures.ts';
import { ActEnvironment } from '../../act/environment.ts';

for (const overlaps of [false, true])
  test(`an operation of this process is ${overlaps ? 'left to an earlier run that has not ended' : 'resumed by its only run'}`, async (t) => {
    const bench = new ActEnvironment(t);
    const session = bench.context;
    const { id } = session.operations.create({
      ...draftOperation('op-20260101T000000-000001', 'web'),
      kind: 'restart',
    });
    const executed: string[] = [];
    const run: Parameters<typeof resumeBeside>[0] = {
      session,
      options: { dryRun: false, only: undefined, detach: true, seriesRun: { ...singleRun(), overlaps } },
      operations: { ...trackOperations(session, true), execute: (op) => void executed.push(op.id) },
    };
    await bench.run(resumeBeside(run, () => Promise.resolve(null)));
    assert.deepEqual(executed, overlaps ? [] : [id]);
  });
