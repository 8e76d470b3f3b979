import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { homeOf, failbackHealthGate } from '../../../../lib/decide/copies/home.ts';
import type { Verdict } from '../../../../lib/model/decision.ts';
import { containerOf, lineOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const PVE1 = { cluster: 'home', node: 'pve1' };

function home(w: World, patch: Parameters<typeof containerOf>[0] = {}) {
  const guest = containerOf(patch);
  return homeOf(guest, copiesOf(guest, w.observation, undefined), w.observation);
}

test('the home node is the node of the original while that exists', () => {
  assert.deepEqual(home(world()), PVE1);
  assert.deepEqual(home(world().copy()), PVE1);
});

test('a home node in the inventory takes precedence', () => {
  assert.deepEqual(home(world().copy(), { home: 'pve3' }), { cluster: 'home', node: 'pve3' });
});

test('the node of a deleted original is known from the lineage line of its successor', () => {
  const removed = world()
    .copy()
    .but((w) => {
      w.view.guests = w.view.guests.filter((g) => g.vmid !== 101);
    });
  assert.deepEqual(home(removed), PVE1);
});

test('the home node is unknown if the successor is deleted too', () => {
  const later = world()
    .copy()
    .but((w) => {
      w.view.guests = w.view.guests.filter((g) => g.vmid !== 101);
      w.view.lineages = [
        { node: 'pve2', vmid: 1_000_101, line: lineOf({ epoch: 1, supersedes: 'pve3/9000101@9' }) },
      ];
    });
  assert.equal(home(later), null);
});

test('only a guest that is healthy or was stopped manually is failed back', () => {
  const wanted = (kind: Verdict['kind']): boolean =>
    failbackHealthGate(containerOf(), { kind, reason: 'so' }, PVE1).ok;
  assert.deepEqual(
    { healthy: wanted('healthy'), byHand: wanted('stopped-by-hand') },
    { healthy: true, byHand: true },
  );
  assert.deepEqual(
    { unhealthy: wanted('unhealthy'), unknown: wanted('inconclusive') },
    { unhealthy: false, unknown: false },
  );
});
