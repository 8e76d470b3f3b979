import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordReachability, unreachableForMs } from '../../../../lib/decide/nodes/unreachable-since.ts';
import { emptyState } from '../../../../lib/model/state/empty-state.ts';
import { HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const PLACE = { cluster: 'home', node: 'pve1' };
const MINUTES = [0, 1, 2];

/** How long pve1 has not responded at `now`, after polls at these times, each of which saw this world. */
function after(looks: readonly (readonly [at: number, seen: World])[], now: number): number | null {
  const state = emptyState();
  for (const [at, seen] of looks) recordReachability(state, seen.view, seen.inventory, at);
  return unreachableForMs(state, world().inventory, PLACE, now);
}

const dead = (): World => world().dies('pve1');
const deadFor = (...minutes: readonly number[]): (readonly [number, World])[] =>
  minutes.map((m) => [NOW + m * MINUTE, dead()]);

test('a node’s silence lasts from the first poll that found it, across all later polls', () => {
  assert.equal(after(deadFor(...MINUTES), NOW + 2 * MINUTE), 2 * MINUTE);
  assert.equal(after([], NOW), null);
});

const signs: Readonly<Record<string, World>> = {
  'corosync lists it': world(),
  'its API responds': dead().but((w) => void (w.node('pve1').apiAnswers = true)),
  'its address responds to a ping': dead().but((w) => void (w.node('pve1').pingAnswers = true)),
};
for (const [what, alive] of Object.entries(signs))
  test(`a sign of life ends the silence: ${what}`, () => {
    const looks = [...deadFor(0, 1), [NOW + 2 * MINUTE, alive], ...deadFor(3)] as const;
    assert.equal(after(looks, NOW + 3 * MINUTE), 0);
  });

test('a poll without a view neither starts nor ends a silence', () => {
  const blind = dead().but((w) => void (w.view.via = null));
  assert.equal(after([...deadFor(0), [NOW + MINUTE, blind], ...deadFor(2)], NOW + 2 * MINUTE), 2 * MINUTE);
});

test('the time in a gap between polls, or before a clock jump, does not count', () => {
  assert.equal(after([...deadFor(0), ...deadFor(60)], NOW + HOUR), 0);
  assert.equal(after(deadFor(0, 1), NOW + HOUR), null);
  assert.equal(after([...deadFor(60, 61), ...deadFor(0, 1)], NOW + MINUTE), MINUTE);
});

test('a poll by another host with a slightly different clock does not interrupt a silence', () => {
  const looks = [...deadFor(0, 1), [NOW + MINUTE - 2_000, dead()], ...deadFor(2)] as const;
  assert.equal(after(looks, NOW + 2 * MINUTE - 2_000), 2 * MINUTE - 2_000);
});

test('with rare runs, a distance of three intervals is not a gap', () => {
  const rare = (w: World): World => w.entry('dns', { intervalMs: HOUR });
  const state = emptyState();
  for (const hour of [0, 2]) {
    const w = rare(dead());
    recordReachability(state, w.view, w.inventory, NOW + hour * HOUR);
  }
  assert.equal(unreachableForMs(state, rare(world()).inventory, PLACE, NOW + 2 * HOUR), 2 * HOUR);
});

test('a node that has booted without quorum refuses connections, so it no longer counts as off', () => {
  const state = emptyState();
  const seen = world();
  recordReachability(state, seen.view, seen.inventory, NOW);
  const nodes = ['pve1', 'pve2'].map((name) => ({ name, ip: null }));
  state.clusters['home'] = { at: NOW, standalone: false, nodes };
  for (const { name } of nodes) state.fenced[`home/${name}`] = { at: NOW, othersOnline: [], offAt: NOW };
  const endpoints = seen.view.endpoints.map((endpoint, index) => ({
    ...endpoint,
    ok: false,
    failure: 'network' as const,
    ...(index === 0 ? {} : { silent: true as const }),
  }));
  recordReachability(state, { ...seen.view, via: null, endpoints }, seen.inventory, NOW + MINUTE);
  assert.equal(state.fenced['home/pve1']?.offAt, undefined);
  assert.equal(state.fenced['home/pve2']?.offAt, NOW);
});

test('a response of a node without quorum ends its confirmation, unless it was read before', () => {
  const { view, inventory } = world();
  const endpoints = view.endpoints.map((e) => ({ ...e, ok: e.node === 'pve1', quorate: false }));
  const staysConfirmed = (at: number): boolean => {
    const state = { ...emptyState(), fenceConfirmed: { 'home/pve1': { at, by: 'anna' } } };
    recordReachability(state, { ...view, via: null, endpoints }, inventory, view.at + MINUTE);
    assert.deepEqual(state.lastSeenOnline, {});
    return 'home/pve1' in state.fenceConfirmed;
  };
  assert.deepEqual([staysConfirmed(view.at - MINUTE), staysConfirmed(view.at + 1)], [false, true]);
});
