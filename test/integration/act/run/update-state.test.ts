/** Tests that the state remembers an endpoint's node, because a node that refuses connections cannot report its name. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyObservation } from '../../../../lib/act/run/update-state.ts';
import { world } from '../../../unit/decide/world.ts';
import { ActBench } from '../bench.ts';

test('remembers the node of an endpoint after it stops responding', async (t) => {
  const bench = new ActBench(t);
  const { observation, inventory, view } = world();
  Object.assign(bench.context, { inventory });
  const [first] = view.endpoints;
  assert.ok(first !== undefined);
  const { node } = first;
  Object.assign(first, { endpoint: 'https://127.0.0.1:8006' });
  const known = async () => {
    const { clusters } = await bench.run(applyObservation(bench.context, observation, { count: true }));
    return clusters[view.cluster]?.nodes.flatMap(({ name, endpoint }) =>
      endpoint ? [[name, endpoint]] : [],
    );
  };
  assert.deepEqual(await known(), [[node, 'https://127.0.0.1:8006']]);
  Object.assign(first, { ok: false, node: null });
  assert.deepEqual(await known(), [[node, 'https://127.0.0.1:8006']]);
  Object.assign(first, { ok: true, node: view.endpoints[1]?.node });
  assert.ok(!(await known())?.some(([name]) => name === node), 'another node now responds at that endpoint');
});
