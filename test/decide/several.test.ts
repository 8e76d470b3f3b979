import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assess } from '../../lib/decide/decide.ts';
import { decideBatch, guestsDownOn } from '../../lib/decide/batch-request.ts';
import type { Decision, FailoverRequest } from '../../lib/model/decision.ts';
import { deepFreeze, GIB } from './parts.ts';
import { world, type World } from './world.ts';

const NAMES = ['app-1', 'app-2', 'app-3', 'app-4', 'app-5'];

/** Five more containers on pve1. */
function full(): World {
  const w = world();
  for (const [index, name] of NAMES.entries()) w.has({ name, vmid: 110 + index });
  return w;
}

function decided(w: World, names: readonly string[], mode: FailoverRequest['mode'] = 'by-hand'): Decision[] {
  const { inventory, observation, state, now, busy, pendingCopies } = w;
  const input = deepFreeze(structuredClone({ inventory, observation, state, now, busy, pendingCopies }));
  return decideBatch(input, new Map(names.map((container) => [container, { container, mode }])));
}
const moved = (those: readonly Decision[]): string[] =>
  those.flatMap(({ action, container }) => (action === null ? [] : [container]));

test('all from one dead node count as one, however many they are, and each takes its turn', () => {
  const all = decided(full().dies('pve1').plug('pve1').reads('pve1', 'off'), NAMES);
  assert.deepEqual(moved(all), NAMES);
  assert.ok(all.every(({ action }) => action !== null && 'inTurn' in action));
});

test('those that live are limited as the failovers of one run are; each alone is not', () => {
  const w = full();
  const all = decided(w, NAMES, 'planned');
  assert.deepEqual(moved(all), ['app-1', 'app-2', 'app-3']);
  assert.equal(all.at(-1)?.why, 'limits: 3 failovers in this run, the limit is 3');
  assert.match(all.at(-1)?.gates.at(-1)?.flip ?? '', /`proxwarden failover app-5 --planned`$/);
  assert.equal(w.decides('app-5', { mode: 'planned' }).kind, 'failover');
});

test('by priority, and what one takes is gone for the next', () => {
  const w = full()
    .dies('pve1')
    .plug('pve1')
    .reads('pve1', 'off')
    .entry('app-5', { priority: 1 })
    .but(({ view }) => {
      // Room for one of them.
      for (const node of view.nodes) Object.assign(node, { memTotal: 4 * GIB, memUsed: 2.5 * GIB });
    });
  const targets = decided(w, ['app-1', 'app-5']).map(({ container, action }) => [
    container,
    action?.target.node,
  ]);
  assert.deepEqual(targets, [
    ['app-5', 'pve2'],
    ['app-1', 'pve3'],
  ]);
});

test('what is in hand already holds up nobody', () => {
  const w = full().dies('pve1').plug('pve1').reads('pve1', 'off');
  w.busy.set('app-1', 'op-1');
  assert.deepEqual(moved(decided(w, ['app-1', 'app-2'])), ['app-2']);
});

function downAt(w: World, node: string): string[] {
  const { inventory, observation, state } = w;
  const found = assess(inventory, observation, state);
  return guestsDownOn(found, observation, { cluster: 'home', node }, state).map(({ name }) => name);
}

test('down on a dead node is all that was there, but for what people leave alone', () => {
  const w = full()
    .has({ name: 'web', vmid: 120 }, 'pve2')
    .entry('app-1', { mode: 'observe' })
    .dies('pve1')
    .but(({ state }) => {
      state.maintenance['app-2'] = { since: 0, until: null, by: 'anna', reason: '' };
    });
  assert.deepEqual(downAt(w, 'pve1'), ['app-3', 'app-4', 'app-5', 'dns']);
  assert.deepEqual(downAt(w, 'pve2'), []);
});

test('without quorum it is known from before what was there', () => {
  const blind = full()
    .dies('pve1')
    .but(({ view }) =>
      Object.assign(view, { via: null, quorate: false, nodes: [], guests: [], details: [] }),
    );
  assert.deepEqual(downAt(blind, 'pve1'), [...NAMES, 'dns']);
});

test('on a living node it is what fails there', () => {
  assert.deepEqual(downAt(full().answers('app-1', 'refused'), 'pve1'), ['app-1']);
});
