import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterDownAlert } from '../../lib/decide/nodes/cluster-down.ts';
import { MINUTE, NOW, probeOf } from './parts.ts';
import { world, type World } from './world.ts';

/** The whole cluster is silent, and pve1 had been switched off before. */
function dead(nodes: readonly string[] = ['pve1', 'pve2', 'pve3']): World {
  const w = world();
  Object.assign(w.view, { via: null, quorate: false, remembered: NOW - MINUTE });
  w.view.nodes = w.view.nodes.filter(({ name }) => nodes.includes(name));
  w.state.fenced['home/pve1'] = { at: NOW - 5 * MINUTE, othersOnline: [], offAt: NOW - 5 * MINUTE };
  return w;
}

test('it names the silent nodes, the one that was switched off, and what to do first', () => {
  const w = dead();
  const said = clusterDownAlert(w, w.view);
  assert.match(
    said?.text ?? '',
    /\(pve1, pve2 and pve3\), but the canaries do; .* switched pve1 off 5 min ago/,
  );
  assert.match(
    said?.next ?? '',
    /^see to the power and the switch of pve2 and pve3; after the boot has finished, give pve1 power/,
  );
  w.state.fenced = {};
  assert.match(clusterDownAlert(w, w.view)?.next ?? '', /^see which of them have power; then/);
  w.plug('pve2');
  assert.match(clusterDownAlert(w, w.view)?.next ?? '', /`proxwarden fence status`/);
});

test('of two nodes the one that went on alone comes first', () => {
  const w = dead(['pve1', 'pve2']);
  assert.match(
    clusterDownAlert(w, w.view)?.next ?? '',
    /^see to the power and the switch of pve2; after the boot has finished, give pve1/,
  );
});

test('silent canaries: it may be this machine’s network', () => {
  const w = dead();
  w.observation.canaries = w.observation.canaries.map(() => probeOf('silent'));
  assert.equal(clusterDownAlert(w, w.view), null);
});
