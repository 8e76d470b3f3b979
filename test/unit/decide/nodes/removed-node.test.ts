import assert from 'node:assert/strict';
import { test } from 'node:test';
import { knownOffline } from '../../../../lib/decide/health/verdict.ts';
import { world, type World } from '../../../support/decide/world.ts';

/** dns has failed with pve1, which was then removed from the cluster. An offline node would be enough proof. */
function removed(): World {
  const w = world()
    .dies('pve1')
    .failed()
    .entry('dns', { failover: { proof: 'offline-accepted' } });
  return w.but(({ view }) => view.nodes.shift());
}

test('a removed node has failed, unless its own API responds', () => {
  const w = removed();
  assert.equal(knownOffline(w.observation, 'home', 'pve1'), true);
  for (const endpoint of w.view.endpoints) endpoint.ok = true;
  assert.equal(knownOffline(w.observation, 'home', 'pve1'), false);
});

for (const [what, isProven, change] of [
  ['the removal', false, () => undefined],
  ['a plug that is on', false, (w: World) => w.plug('pve1').reads('pve1', 'on')],
  ['a plug that is off', true, (w: World) => w.plug('pve1').reads('pve1', 'off')],
  ['a confirmation', true, (w: World) => w.reads('pve1', 'off', 'manual')],
] as const)
  test(`${what} ${isProven ? 'proves' : 'does not prove'} that a removed node is off`, () => {
    const { gates } = removed().but(change).decides('dns', { mode: 'by-hand' });
    assert.equal(gates.find(({ gate }) => gate === 'proof')?.ok, isProven);
  });
