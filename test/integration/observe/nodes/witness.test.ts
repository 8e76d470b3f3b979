import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import type { WitnessReport } from '../../../../lib/model/cluster/pair.ts';
import { withOneWitnessQuery } from '../../../../lib/observe/nodes/witness.ts';
import type { PveApi } from '../../../../lib/pve/api.ts';
import { openState } from '../../../../lib/state/store.ts';
import { scratchFolder } from '../../../scratch.ts';
import { world } from '../../../support/decide/world.ts';
import { paired } from '../../../unit/decide/pair-world.ts';

/** A witness whose queries time out. Each call of `ask` is another process. */
function witnessOf(t: TestContext, isOpen = true) {
  const clock = new VirtualClock();
  const dir = scratchFolder('witness');
  t.after(() => rmSync(dir, { recursive: true }));
  const state = openState(dir, { clock });
  const { inventory, cluster } = paired(world().inventory);
  const { node, peer } = cluster.pair;
  const witness = { queries: 0, responds: true };
  const api: Pick<PveApi, 'reachFrom' | 'nodeAnswers'> = {
    async reachFrom() {
      witness.queries += 1;
      await clock.sleep(5_000);
      return { result: 'unreachable', detail: 'timeout', isOpen };
    },
    nodeAnswers: () => Promise.resolve(witness.responds),
  };
  const ask = async (): Promise<WitnessReport['result'] | undefined> => {
    const apis = withOneWitnessQuery(new Map([[cluster.name, api]]), inventory, { state, clock });
    return (await apis.get(cluster.name)?.reachFrom(node, 'https://10.0.0.11:8006/'))?.result;
  };
  const seeSubject = (): Promise<unknown> =>
    state.update((s) => void (s.lastSeenOnline[`${peer.cluster}/${peer.node}`] = clock.now()));
  return { clock, witness, ask, seeSubject };
}

test('simultaneous questions share one query, and a finished query is not reused later', async (t) => {
  const { clock, witness, ask } = witnessOf(t, false);
  assert.deepEqual(await clock.run(Promise.all([ask(), ask()])), ['unreachable', 'unreachable']);
  assert.equal(witness.queries, 1);
  await clock.run(ask());
  assert.equal(witness.queries, 2);
});

test('no query is sent for three minutes after a timeout, which counts only while the witness responds', async (t) => {
  const { clock, witness, ask } = witnessOf(t);
  await clock.run(ask());
  await clock.advance(170_000);
  assert.equal(await clock.run(ask()), 'unreachable');
  witness.responds = false;
  assert.equal(await clock.run(ask()), 'unclear');
  assert.equal(witness.queries, 1);
  await clock.advance(10_000);
  await clock.run(ask());
  assert.equal(witness.queries, 2);
});

test('a timeout from before the node was last seen proves nothing', async (t) => {
  const { clock, ask, seeSubject } = witnessOf(t);
  await clock.run(ask());
  await clock.run(seeSubject());
  assert.equal(await clock.run(ask()), 'unclear');
});
