import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  planSentinels,
  watchdogObstacles,
  type WatchdogFacts,
} from '../../../../lib/features/setup/decide/watchdog-setup.ts';
import { world } from '../../../support/decide/world.ts';

const view = { ...world().view, version: '9.2.11' };
const two = { ...view, nodes: view.nodes.slice(0, 2) };
const FACTS: WatchdogFacts = {
  view,
  votes: null,
  qdevice: null,
  canDisarm: true,
  hasTwoNode: false,
  withoutHa: [],
};
const wrote = (secondsAgo: number): Partial<WatchdogFacts> => ({
  view: {
    ...view,
    lrms: {
      masterAt: null,
      services: [],
      words: [
        {
          node: 'pve3',
          state: 'wait_for_agent_lock',
          mode: 'active',
          timestamp: view.at / 1000 - secondsAgo,
        },
      ],
    },
  },
});

for (const [what, facts, expected] of [
  ['three nodes', {}, /^$/],
  ['two nodes and a QDevice', { view: two, qdevice: { state: 'Connected', host: 'nas' } }, /^$/],
  ['two nodes', { view: two }, /three votes/],
  ['one node', { view: { ...view, nodes: view.nodes.slice(0, 1) } }, /three votes/],
  ['a node with half of the votes', { votes: { pve1: 2 } }, /three votes/],
  ['two_node', { view: two, hasTwoNode: true }, /three votes.*two_node/],
  ['Proxmox VE 8', { view: { ...view, version: '8.4.21' } }, /HA rules/],
  ['a version without disarm-ha', { canDisarm: false }, /disarm-ha/],
  ['disabled HA services', { withoutHa: ['pve2'] }, /on pve2 .*systemctl enable --now/],
  ['an idle LRM', wrote(10), /^$/],
  ['an old LRM status', wrote(600), /on pve3 .*systemctl enable --now/],
  ['an offline node', { view: world().dies('pve3').view }, /check pve3/],
] as const)
  test(`the obstacles to watchdog fencing with ${what}`, () => {
    assert.match(watchdogObstacles({ name: 'home' }, { ...FACTS, ...facts }).join(), expected);
  });

test('lowerVotes rules out watchdog fencing', () => {
  assert.match(watchdogObstacles({ name: 'home', lowerVotes: 'after-fence' }, FACTS).join(), /lowerVotes/);
});

test('a sentinel does not take the vmid of a guest', () => {
  const vmids = planSentinels(world().has({ name: 'vpn', vmid: 999_980_002 }).view, []).map(
    ({ vmid }) => vmid,
  );
  assert.deepEqual(vmids, [999_980_001, 999_980_003, 999_980_004]);
});
