import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasTransientDoubt } from '../../../../lib/decide/proof/transient-doubt.ts';
import { copyOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

function slowAfterFence(w: World, at = NOW) {
  w.state.fenced['home/pve1'] = { at, othersOnline: ['pve2', 'pve3'] };
  w.node('pve3').apiAnswers = false;
  return w;
}

const moved = (w: World) =>
  w.answers('web', 'ok').record('web', { current: copyOf({ node: 'pve2', vmid: 1_000_102, epoch: 1 }) });

const ROWS: [name: string, change: (w: World) => unknown, isTransient: boolean, starting?: string[]][] = [
  ['there is no doubt', () => null, false],
  ['a node is slow after the fence', slowAfterFence, true],
  ['a node is slow much later', (w) => slowAfterFence(w, NOW - 2 * MINUTE), false],
  ['a node is offline after the fence', (w) => slowAfterFence(w).dies('pve3'), false],
  ['the fenced node responds', (w) => (slowAfterFence(w).node('pve1').pingAnswers = true), false],
  ['the original responds', (w) => slowAfterFence(w).answers('dns', 'refused'), false],
  ['another original responds', (w) => slowAfterFence(w).answers('web', 'ok'), false],
  [
    'a guest without a record responds',
    (w) => w.answers('web', 'ok').record('web', { current: null }),
    false,
  ],
  ['a guest responds whose copy is being started', (w) => w.answers('web', 'ok'), true, ['web']],
  ['a guest responds that has moved', moved, true],
  ['an original responds beside a copy', (w) => w.answers('dns', 'ok').answers('web', 'ok'), false, ['dns']],
];

for (const [name, change, isTransient, starting] of ROWS)
  test(`the reads are ${isTransient ? '' : 'not '}repeated if ${name}`, () => {
    const w = world().has({ name: 'web', vmid: 102 }).dies('pve1');
    change(w);
    assert.equal(hasTransientDoubt({ cluster: 'home', node: 'pve1' }, w, new Set(starting)), isTransient);
  });
