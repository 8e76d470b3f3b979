import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isHealthyAndIdle,
  whyBackgroundWorkWaits,
  whyNodeCannotRestore,
  type BackgroundWorkInput,
} from '../../../lib/features/drill/decide/background-work.ts';
import type { Operation } from '../../../lib/model/operation.ts';
import { NOW } from '../../support/decide/parts.ts';
import { world, type World } from '../../support/decide/world.ts';
import { operation } from '../../support/times/journals.ts';

const BRAKE = { since: NOW, until: null, by: 'anna', reason: '' };

/** `dns` on pve1, `web` on pve2. */
function two(): World {
  return world().has({ name: 'web', vmid: 102 }, 'pve2');
}

function seen(w: World, running: readonly Operation[] = []): BackgroundWorkInput {
  return { state: w.state, observation: w.observation, decisions: w.decisions(), running };
}

test('a guest that stays down does not delay background work', () => {
  const forgotten = two()
    .entry('dns', { failover: { auto: false } })
    .answers('dns', 'refused')
    .failed();
  assert.equal(forgotten.decides().kind, 'blocked');
  assert.equal(whyBackgroundWorkWaits(seen(forgotten)), null);
  assert.equal(isHealthyAndIdle(seen(forgotten), 'dns'), false);
  assert.equal(isHealthyAndIdle(seen(forgotten), 'web'), true);
});

test('a guest in maintenance or of inconclusive health does not delay background work', () => {
  const held = two().answers('dns', 'refused').failed();
  held.state.maintenance['dns'] = BRAKE;
  const unsure = two().answers('dns', 'unasked');
  for (const w of [held, unsure]) {
    assert.equal(whyBackgroundWorkWaits(seen(w)), null);
    assert.deepEqual([isHealthyAndIdle(seen(w), 'dns'), isHealthyAndIdle(seen(w), 'web')], [false, true]);
  }
});

test('background work waits for an imminent failover', () => {
  const counting = two().answers('dns', 'refused').failed('dns', 1);
  assert.match(whyBackgroundWorkWaits(seen(counting)) ?? '', /^dns may be failed over soon: /);
  const due = two().dies('pve1').plug('pve1').reads('pve1', 'off').failed();
  assert.equal(due.decides().kind, 'failover');
  assert.match(whyBackgroundWorkWaits(seen(due)) ?? '', /^dns may be failed over soon: /);
});

test('background work waits for a running operation, and during a pause', () => {
  const running: Operation = { ...operation({ container: 'pve1' }), kind: 'rehearsal', status: 'running' };
  const left: Operation = { ...running, data: { ...running.data, left: true } };
  assert.equal(
    whyBackgroundWorkWaits(seen(two(), [running])),
    `${running.id} (rehearsal of pve1) is in progress`,
  );
  assert.equal(whyBackgroundWorkWaits(seen(two(), [left])), null);
  const paused = two();
  paused.state.paused = BRAKE;
  assert.equal(whyBackgroundWorkWaits(seen(paused)), 'ProxWarden is paused');
});

test('nothing is restored on a node that is unresponsive, in maintenance or without quorum', () => {
  const on = (w: World, node: string): string | null =>
    whyNodeCannotRestore(seen(w), { cluster: 'home', node });
  const dead = two().dies('pve3');
  assert.equal(on(dead, 'pve3'), 'node pve3 does not respond');
  assert.equal(on(dead, 'pve2'), null);
  const held = two();
  held.state.maintenance['home/pve2'] = BRAKE;
  assert.match(on(held, 'pve2') ?? '', /^node pve2 is in maintenance \(set by anna\)/);
  assert.equal(isHealthyAndIdle(seen(held), 'web'), false);
  const alone = two().but((w) => void (w.view.quorate = false));
  assert.equal(on(alone, 'pve2'), 'no node of cluster home has quorum');
  assert.equal(isHealthyAndIdle(seen(alone), 'web'), false);
});
