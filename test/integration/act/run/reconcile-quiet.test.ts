/** Tests that a run reports neither steps that did nothing, nor a loss of state that did not happen. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reconcile, reconcileFindings } from '../../../../lib/act/run/reconcile.ts';
import { formatLineage, PROXWARDEN_TAG } from '../../../../lib/model/copies/lineage.ts';
import { observe } from '../../../../lib/observe/observe.ts';
import { lineOf } from '../../../support/decide/parts.ts';
import { ActEnvironment } from '../environment.ts';

const PLANNED = { mode: 'planned' } as const;

/** Stops the original, and starts a copy of which the state directory has no journal. */
async function addForeignCopy(bench: ActEnvironment): Promise<void> {
  const line = lineOf();
  const config = { tags: PROXWARDEN_TAG, description: formatLineage(line) };
  bench.pve.crash(101);
  await bench.run(bench.pve.restore(line.node, line.vmid, config));
  bench.pve.edit(line.vmid, { onboot: '1' });
  await bench.run(bench.pve.startByHand(line.vmid));
}

async function reconcileSteps(bench: ActEnvironment): Promise<string[]> {
  const { context } = bench;
  const observation = await bench.run(observe({ ...context, state: context.state.read() }));
  await bench.run(reconcile(context, reconcileFindings(context, observation, new Map())));
  return bench.events.flatMap((e) => (e.kind === 'step-done' && e.skipped !== true ? [e.step] : []));
}

function stateWarnings(bench: ActEnvironment): number {
  return bench.events.filter((e) => e.kind === 'note' && e.level === 'warn' && e.text.includes(bench.dir))
    .length;
}

test('reconcile skips the steps that a stopped original does not need', async (t) => {
  const bench = new ActEnvironment(t);
  await addForeignCopy(bench);
  assert.deepEqual(await reconcileSteps(bench), ['onboot off']);
});

test('reconcile reports the stop of a running original', async (t) => {
  const bench = new ActEnvironment(t);
  await addForeignCopy(bench);
  await bench.run(bench.pve.startByHand(101));
  assert.deepEqual(await reconcileSteps(bench), ['stop original', 'onboot off']);
});

test('the first run of a fresh installation does not warn about its state', async (t) => {
  const bench = new ActEnvironment(t);
  await bench.look();
  assert.equal(stateWarnings(bench), 0);
});

test('the first run after a manual move does not warn about its state', async (t) => {
  const bench = new ActEnvironment(t);
  assert.equal((await bench.act(PLANNED)).outcome.status, 'done');
  await bench.look();
  assert.equal(stateWarnings(bench), 0);
});

test('the first run warns once about a copy that the state directory did not create', async (t) => {
  const bench = new ActEnvironment(t);
  await addForeignCopy(bench);
  await bench.look();
  await bench.look();
  assert.equal(stateWarnings(bench), 1);
});

test('a manual move of such a copy does not suppress the warning', async (t) => {
  const bench = new ActEnvironment(t);
  await addForeignCopy(bench);
  await reconcileSteps(bench);
  assert.equal((await bench.act(PLANNED)).outcome.status, 'done');
  await bench.look();
  assert.equal(stateWarnings(bench), 1);
});
