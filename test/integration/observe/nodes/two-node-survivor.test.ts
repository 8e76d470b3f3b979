import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionProblems } from '../../../../lib/observe/nodes/two-node-survivor.ts';
import { World } from '../../../support/decide/world.ts';

test('advises checking the network if all nodes respond but each sees only itself', () => {
  const { view } = new World(['pve1', 'pve2']);
  const problems = ['no endpoint of cluster home has quorum'];
  assert.deepEqual(partitionProblems({ ...view, problems }), problems, 'they reach each other');
  for (const endpoint of view.endpoints) endpoint.online = [endpoint.node ?? ''];
  assert.deepEqual(partitionProblems({ ...view, problems }), [
    'pve1 and pve2 cannot reach each other, so none of them has quorum',
  ]);
});

test('a stopped corosync that still lists the other node is no contact', () => {
  const { view } = new World(['pve1', 'pve2']);
  for (const endpoint of view.endpoints.slice(1)) endpoint.online = ['pve2'];
  assert.match(partitionProblems(view).join(), /cannot reach each other/);
});
