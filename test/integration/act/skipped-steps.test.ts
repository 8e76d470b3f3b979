/** Steps that had nothing to do are marked, so that logs can leave them out. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ActEnvironment, SPEC } from './environment.ts';

async function skippedInMove(b: ActEnvironment): Promise<string[]> {
  await b.look();
  const { op, outcome } = await b.act({ mode: 'planned' });
  assert.equal(outcome.status, 'done');
  return op.steps.filter(({ result }) => result === 'skipped').map(({ name }) => name);
}

test('steps that changed something are not skipped', async (t) => {
  assert.deepEqual(await skippedInMove(new ActEnvironment(t)), ['hooks before', 'hooks after']);
});

test('setting onboot is skipped if the original had onboot=0', async (t) => {
  const containers = SPEC.containers.map((guest) => ({ ...guest, onboot: false }));
  const b = new ActEnvironment(t, {}, undefined, { containers });
  assert.ok((await skippedInMove(b)).includes('onboot'));
});
