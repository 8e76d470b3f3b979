/** Tests which moves wait for the restores of others. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { acquiresSlotLater, whyQueued } from '../../../../lib/act/operation/restore-slot.ts';
import { dueWorld } from '../../../support/decide/world.ts';
import { ActEnvironment } from '../environment.ts';

for (const [what, patch, queues] of [
  ['an automatic failover', { mode: 'automatic' }, true],
  ['a requested failover of several guests', { mode: 'by-hand', inTurn: true }, true],
  ['a planned move of several guests', { mode: 'planned', inTurn: true }, true],
  ['a requested failover of one guest', { mode: 'by-hand' }, false],
  ['a planned move of one guest', { mode: 'planned' }, false],
] as const)
  test(`${what} ${queues ? 'queues' : 'does not queue'} behind other restores`, (t) => {
    const action = dueWorld().decisions()[0]?.action;
    assert.ok(action);
    const bench = new ActEnvironment(t);
    const { op } = bench.operation({ turn: true });
    const running = ['a', 'b'].map((container) => ({ ...op, container, action }));
    const own = { ...action, ...patch };
    assert.equal(whyQueued(bench.context, own, running) !== null, queues);
    assert.equal(acquiresSlotLater(own), queues);
  });
