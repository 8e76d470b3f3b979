import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isEndpointOfNode, parseNodeKey } from '../../lib/model/cluster/node-key.ts';

test('an endpoint is matched to its node by address or name, including IPv6', () => {
  const node = { name: 'pve1', ip: 'fd00::11' };
  for (const [endpoint, is] of [
    ['https://[fd00::11]:8006', true],
    ['https://pve1.home.lan:8006', true],
    ['https://pve1:8006', true],
    ['https://[fd00::12]:8006', false],
    ['https://pve10:8006', false],
  ] as const)
    assert.equal(isEndpointOfNode(node, endpoint), is, endpoint);
  assert.equal(isEndpointOfNode({ name: 'pve2', ip: '10.0.0.12' }, 'https://10.0.0.12:8006'), true);
  assert.equal(isEndpointOfNode({ name: 'pve2', ip: null }, 'https://10.0.0.12:8006'), false);
});

test('a node is named CLUSTER/NODE', () => {
  assert.deepEqual(parseNodeKey('home/pve1'), { cluster: 'home', node: 'pve1' });
});
