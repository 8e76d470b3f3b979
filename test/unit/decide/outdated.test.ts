import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../lib/decide/copies/find-copies.ts';
import { nodesThatMissedFailover, findOutdatedEntries } from '../../../lib/decide/copies/outdated-view.ts';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { HOUR, copyOf, NOW } from '../../support/decide/parts.ts';
import { World } from '../../support/decide/world.ts';

const COPY = copyOf({ node: 'pve2', vmid: 1_000_101, epoch: 1, phase: 'live', since: NOW - HOUR });

/** The state has recorded a copy on pve2, which pve1 has missed. The view shows only the original. */
function world(...offline: string[]): World {
  const w = new World(['pve1', 'pve2', 'pve3']).has();
  w.record('dns', { current: COPY, missedBy: { epoch: 1, nodes: ['pve1'] } });
  for (const name of offline) Object.assign(w.node(name), { online: false, apiAnswers: false });
  return w;
}

function causes({ view, inventory, observation, state }: World): string[] {
  return findOutdatedEntries(view, { inventory, observation, state }).map(({ cause }) => cause);
}

test('a view without the recorded copy is outdated if no node of its quorum saw the failover', () => {
  assert.deepEqual(causes(world('pve2', 'pve3')), ['missed']);
  assert.deepEqual(causes(world('pve2')), []);
});

test("if the copy's own node is online, its config may be lost", () => {
  assert.deepEqual(causes(world()), ['lost']);
});

test('a view that lists a vmid which only the failover created is not outdated', () => {
  assert.deepEqual(causes(world('pve2', 'pve3').runs('pve2', COPY.vmid)), []);
});

test('a higher epoch in the cluster overrides the state, even if the recorded copy is missing', () => {
  const w = world('pve2', 'pve3').copy({ epoch: 2, node: 'pve1' }, 'running', false);
  assert.deepEqual(causes(w), []);
  const { current, problems } = copiesOf(
    w.guests['dns'] ?? assert.fail(),
    w.observation,
    w.state.containers['dns'],
  );
  assert.deepEqual([current?.epoch, problems], [2, []]);
});

test('without a record of its own, a node has missed a failover if it has not responded since before it', () => {
  const nodes = ['pve1', 'pve2', 'pve3'].map((name) => ({ name, ip: null }));
  const state = {
    clusters: { home: { at: NOW, standalone: false, nodes } },
    silent: {
      'home/pve1': { since: NOW - 2 * HOUR, at: NOW },
      'home/pve3': { since: NOW - HOUR / 2, at: NOW },
    },
    lastSeenOnline: { 'home/pve1': NOW - 2 * HOUR, 'home/pve2': NOW, 'home/pve3': NOW - HOUR / 2 },
  };
  const record = { ...emptyGuestState(), current: COPY };
  assert.deepEqual(nodesThatMissedFailover(record, state), ['pve1']);
  assert.deepEqual(nodesThatMissedFailover({ ...record, missedBy: { epoch: 0, nodes: [] } }, state), [
    'pve1',
  ]);
});
