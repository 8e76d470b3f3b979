/** Tests what becomes of a current copy that a failover has left marked as retired. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reconcile, reconcileFindings } from '../../../../lib/act/run/reconcile.ts';
import { RETIRED_TAG } from '../../../../lib/model/copies/lineage.ts';
import { observe } from '../../../../lib/observe/observe.ts';
import { dueWorld } from '../../../support/decide/world.ts';
import { ActEnvironment } from '../environment.ts';

for (const [status, isReverted] of [
  ['failed', true],
  ['error', true],
  ['cancelled', true],
  ['done', false],
] as const)
  test(`after a failover with the result ${status}, the mark ${isReverted ? 'is reverted' : 'stays'}`, async (t) => {
    const bench = new ActEnvironment(t);
    const { context, pve } = bench;
    const action = dueWorld().decisions()[0]?.action;
    assert.ok(action);
    const { op } = bench.operation({ onboot: true });
    context.operations.save(Object.assign(op, { action, status, endedAt: bench.clock.now() }));
    pve.edit(101, { tags: RETIRED_TAG, onboot: '0' });

    const observation = await bench.run(observe({ ...context, state: context.state.read() }));
    await bench.run(reconcile(context, reconcileFindings(context, observation, new Map())));

    const { tags, onboot } = pve.config(101);
    assert.deepEqual([!tags.includes(RETIRED_TAG), onboot], [isReverted, isReverted]);
  });
