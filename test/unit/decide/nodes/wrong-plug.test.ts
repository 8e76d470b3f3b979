import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordFenceVerified, fenceFingerprint } from '../../../../lib/decide/nodes/verified-fences.ts';
import {
  wrongPlugAlarm,
  fenceDoubt,
  clearAlarmIfConfirmed,
  recordWrongPlugs,
  nodesToConfirmTogether,
} from '../../../../lib/decide/nodes/wrong-plug.ts';
import { proofOf } from '../../../../lib/decide/proof/proof.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import { PLUG_CONFIG } from '../../../integration/act/plug.ts';
import { MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const FENCED_AT = NOW - 30 * MINUTE;

/** pve1 has been fenced while the others were online, and pve3 is offline, too. */
function both(seen?: number): World {
  const w = world().dies('pve1').dies('pve3');
  w.state.fenced['home/pve1'] = { at: FENCED_AT, othersOnline: ['pve2', 'pve3'] };
  if (seen !== undefined) w.state.lastSeenOnline['home/pve3'] = seen;
  return w;
}

function noted(): World {
  const w = both();
  recordWrongPlugs(w.state, w.view);
  return w;
}

function say(w: World, node: string): void {
  w.state.fenceConfirmed[`home/${node}`] = { at: NOW, by: 'anna' };
  clearAlarmIfConfirmed(w.state, `home/${node}`);
}

test('suspects the wrong plug only if another node was online at the fence and gone for a minute after it', () => {
  const why = (w: World): string => wrongPlugAlarm(w.state, w.view) ?? '';
  const text = 'pve3 went offline within a minute after pve1 was fenced (possibly the wrong plug)';
  for (const seen of [undefined, FENCED_AT - MINUTE, FENCED_AT + MINUTE]) assert.equal(why(both(seen)), text);
  assert.equal(why(both(FENCED_AT + MINUTE + 1)), '');
  const other = both();
  Object.assign(other.state.fenced['home/pve1'] ?? {}, { othersOnline: ['pve2'] });
  assert.equal(why(other), '');
});

test('a node whose API stops responding causes a doubt for a minute, which is not recorded', () => {
  const w = world().dies('pve1');
  w.node('pve3').apiAnswers = false;
  w.state.fenced['home/pve1'] = { at: NOW, othersOnline: ['pve2', 'pve3'] };
  recordWrongPlugs(w.state, w.view);
  assert.match(fenceDoubt(w.state, w.view, 'pve1')?.why ?? '', /possibly the wrong plug/);
  w.node('pve3').apiAnswers = true;
  assert.equal(fenceDoubt(w.state, w.view, 'pve1'), null);
});

test('the alarm marks both fences as unverified, and ends when both nodes are confirmed off', () => {
  const w = both();
  const fence = w.inventory.clusters['home']?.nodes['pve1']?.fence[0];
  if (fence !== undefined) w.state.takesDown['home/pve1'] = { [fenceFingerprint(fence)]: NOW };
  recordWrongPlugs(w.state, w.view);
  assert.deepEqual(nodesToConfirmTogether(w.state, 'home/pve1'), ['home/pve3']);
  assert.deepEqual(nodesToConfirmTogether(w.state, 'home/pve3'), ['home/pve1']);
  assert.deepEqual(fenceDoubt(w.state, w.view, 'pve3')?.others, ['home/pve1']);
  say(w, 'pve1');
  assert.notEqual(wrongPlugAlarm(w.state, w.view), null);
  say(w, 'pve3');
  assert.equal(wrongPlugAlarm(w.state, w.view), null);
  recordWrongPlugs(w.state, w.view);
  assert.equal(wrongPlugAlarm(w.state, w.view), null, 'the next poll does not raise it again');
  assert.match(fenceDoubt(w.state, w.view, 'pve1')?.why ?? '', /has not been rehearsed since/);
});

test('the alarm ends when one node recovers, and voids the confirmation of the other', () => {
  const w = noted();
  say(w, 'pve1');
  Object.assign(w.node('pve3'), { online: true, apiAnswers: true });
  recordWrongPlugs(w.state, w.view);
  assert.equal(wrongPlugAlarm(w.state, w.view), null);
  assert.deepEqual(w.state.fenceConfirmed, {});
  assert.deepEqual(fenceDoubt(w.state, w.view, 'pve1')?.others, []);
});

test('a fence is trusted again once a rehearsal has powered off the right node', () => {
  const w = noted();
  say(w, 'pve1');
  say(w, 'pve3');
  recordFenceVerified(w.state, 'home/pve1', PLUG_CONFIG, NOW);
  assert.equal(fenceDoubt(w.state, w.view, 'pve1'), null);
  assert.notEqual(fenceDoubt(w.state, w.view, 'pve3'), null);
});

test('each of three nodes on one power strip has to be confirmed', () => {
  const w = both();
  w.dies('pve2');
  recordWrongPlugs(w.state, w.view);
  say(w, 'pve1');
  say(w, 'pve2');
  assert.deepEqual(nodesToConfirmTogether(w.state, 'home/pve1'), ['home/pve2', 'home/pve3']);
  say(w, 'pve3');
  assert.equal(wrongPlugAlarm(w.state, w.view), null);
});

test('the proof names the doubt, and asks for a confirmation of both nodes', () => {
  const w = noted();
  const { level, rests, raise } = proofOf({
    copy: { cluster: 'home', node: 'pve1', vmid: 101 },
    observation: w.observation,
    probes: w.observation.probes['dns'] ?? [],
    inventory: w.inventory,
    state: w.state,
    now: w.now,
  });
  assert.ok(level < 2);
  assert.match(rests.at(-1) ?? '', /possibly the wrong plug/);
  assert.match(textOf(raise[0] ?? ''), /confirm home\/pve1` and `proxwarden fence confirm home\/pve3`/);
});
