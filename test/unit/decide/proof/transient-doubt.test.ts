import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasTransientDoubt } from '../../../../lib/decide/proof/transient-doubt.ts';
import { copyOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { dueWorld, failedGates, world, type World } from '../../../support/decide/world.ts';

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

/** `dns` is due, and the failover of `web` from the same node is in progress. */
function behindWeb() {
  const w = dueWorld().has({ name: 'web', vmid: 102 }).dies('pve1');
  w.busy.set('web', 'op-1');
  const target = { cluster: 'home', node: 'pve2' };
  const copy = { target, vmid: 1_000_102, restoring: false, turn: true, backups: null, takes: null };
  w.pendingCopies.push({ operation: 'op-1', container: 'web', ...copy });
  return w;
}

const POLLS: [name: string, change: (w: World) => unknown, result: string][] = [
  ['nothing is in doubt', () => null, 'failover'],
  ['a copy has started during the poll', (w) => w.answers('web', 'ok'), 'wait turn'],
  [
    'a node is slow',
    (w) =>
      slowAfterFence(w)
        .but(({ view }) => (view.fences = []))
        .reads('pve1', 'unknown'),
    'wait turn',
  ],
  ['a guest without an operation responds', (w) => w.answers('web', 'ok').busy.clear(), 'blocked proof'],
  ['the doubt outlasts the failovers', (w) => moved(w).pendingCopies.pop(), 'blocked proof'],
];

for (const [name, change, result] of POLLS)
  test(`during a recovery, a poll decides "${result}" if ${name}`, () => {
    const decision = behindWeb().but(change).decides();
    assert.equal([decision.kind, ...failedGates(decision)].join(' '), result);
  });

test('a request is told the doubt itself', () => {
  const decision = behindWeb().answers('web', 'ok').decides('dns', { mode: 'by-hand' });
  assert.deepEqual(failedGates(decision), ['proof']);
});
