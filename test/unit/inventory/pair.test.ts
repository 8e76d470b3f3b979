import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { onHost, ownMember, peerOf } from '../../../lib/model/inventory/mutual.ts';
import { folder, problemsIn } from '../../support/inventory/folder.ts';

const PLUG = (n: number): string => `{ shelly: { host: 10.0.0.${20 + n}, gen: 2 } }`;

function node(n: number, fence = PLUG(n)): string {
  return `cluster: c${n}\napi: { endpoints: ['https://10.0.0.${n}:8006'], token: env:TOKEN }\nnodes: { pve${n}: { fence: [${fence}] } }\n`;
}

test('a pair resolves to a peer on each of its nodes, and on no other', (t) => {
  const pair = 'pair: { nodes: [c1, c2], acceptRisk: unseen-power-on }\n';
  const { clusters } = loadInventory(
    folder(t, { 'a.yaml': node(1) + pair, 'b.yaml': node(2), 'c.yaml': node(3) }),
  );
  assert.deepEqual(
    Object.values(clusters).map((cluster) => cluster.pair),
    [
      { node: 'pve1', peer: { cluster: 'c2', node: 'pve2' }, plugsRestoreLastState: false },
      { node: 'pve2', peer: { cluster: 'c1', node: 'pve1' }, plugsRestoreLastState: false },
      undefined,
    ],
  );
});

for (const [what, pair, fence, path] of [
  ['the risk is not accepted', 'nodes: [c1, c2]', PLUG(2), /^pair(\.acceptRisk)?$/],
  ['a node has no plug', 'nodes: [c1, c2], acceptRisk: unseen-power-on', 'manual', /^pair\.nodes\[1\]$/],
  ['a node is unknown', 'nodes: [c1, c9], acceptRisk: unseen-power-on', PLUG(2), /^pair\.nodes\[1\]$/],
  [
    'a node is its own witness',
    'nodes: [c1, c1], acceptRisk: unseen-power-on',
    PLUG(2),
    /^pair\.nodes\[1\]$/,
  ],
] as const)
  test(`a pair is refused if ${what}`, (t) => {
    const problems = problemsIn(
      folder(t, { 'a.yaml': `${node(1)}pair: { ${pair} }\n`, 'b.yaml': node(2, fence) }),
    );
    assert.equal(problems.length, 1);
    assert.match(problems[0]?.path ?? '', path);
  });

const MUTUAL = 'pair: { nodes: [c1, c2], mutual: true }\n';

test('a mutual pair needs no plugs, and an instance knows its node by the host name', (t) => {
  const inventory = loadInventory(folder(t, { 'a.yaml': node(1, 'manual') + MUTUAL, 'b.yaml': node(2) }));
  assert.deepEqual(ownMember(onHost(inventory, 'pve2.home.arpa')), { cluster: 'c2', node: 'pve2' });
  assert.equal(ownMember(onHost(inventory, 'laptop')), null);
  assert.deepEqual(peerOf(inventory, 'c2'), { cluster: 'c1', node: 'pve1' });
  // Only the members of an automatic pair are fenced unattended.
  assert.equal(inventory.clusters['c2']?.pair, undefined);
});

test('a mutual pair is refused with the keys of an automatic one, and beside another cluster', (t) => {
  const pair = MUTUAL.replace('mutual', 'acceptRisk: unseen-power-on, mutual');
  const problems = problemsIn(folder(t, { 'a.yaml': node(1) + pair, 'b.yaml': node(2), 'c.yaml': node(3) }));
  assert.deepEqual(
    problems.map(({ path }) => path),
    ['pair.acceptRisk', 'pair.mutual'],
  );
});
