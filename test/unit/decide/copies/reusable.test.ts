/** Tests a copy that a failover restored and kept, because its original recovered before the start. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyNoLongerReusable } from '../../../../lib/decide/copies/reusable.ts';
import { startProblems } from '../../../../lib/decide/proof/start.ts';
import type { Copy } from '../../../../lib/model/decision.ts';
import { at, backupOf, lineOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const ORIGINAL = at('pve1/101@0');
const KEPT: Copy = at('pve2/1000101@1', {
  phase: 'restored',
  operation: lineOf().operation,
  source: lineOf().source,
  kept: true,
});

/** The copy waits on pve2; `known`: this state has kept it. */
function kept(w: World, known = true): World {
  w.copy({ phase: 'restored', kept: 'yes' }, 'stopped', false);
  return known ? w.record('dns', { attempts: [KEPT] }) : w;
}

function starting(w: World, copy: Copy): string {
  const { inventory, observation, now, state } = w;
  const from = copy === ORIGINAL ? null : ORIGINAL;
  return startProblems({ guest: w.container(), copy, from, inventory, observation, now, state }).join();
}

const stopped = (): World => world().stops('pve1', 101).answers('dns', 'silent');

test('a kept copy never blocks the start of its original, even if its node fails', () => {
  assert.equal(starting(kept(stopped(), false), ORIGINAL), '');
  const w = kept(stopped());
  assert.equal(starting(w, ORIGINAL), '');
  w.dies('pve2');
  assert.equal(starting(w, ORIGINAL), '');
});

test('a kept copy that was started blocks the start of its original', () => {
  const w = kept(stopped());
  w.changeDetail('pve2', 1_000_101, { status: 'running' });
  assert.match(starting(w, ORIGINAL), /CT 1000101 is running/);
  const listed = kept(stopped()).dies('pve2');
  for (const guest of listed.view.guests) if (guest.vmid === 1_000_101) guest.status = 'running';
  assert.match(starting(listed, ORIGINAL), /CT 1000101 on pve2 is probably off/);
});

test('a later copy starts only when the kept copy is proven to be off', () => {
  const later = at('pve3/2000101@2', { phase: 'restored' });
  const w = kept(stopped()).copy({ epoch: 2, node: 'pve3', phase: 'restored' }, 'stopped', false);
  assert.equal(starting(w, later), '');
  w.dies('pve2');
  assert.match(starting(w, later), /CT 1000101 on pve2 is probably off/);
  assert.equal(starting(w.reads('pve2', 'off'), later), '');
});

const dead = (): World => world().dies('pve1').reads('pve1', 'off').failed();

test('the next failover reuses a kept copy of the same backup', () => {
  const w = kept(dead());
  w.observation.backups.splice(0, 1, backupOf({ volid: lineOf().source }));
  const { action, why } = w.decides();
  assert.deepEqual(action?.kept, { ...KEPT, since: action?.kept?.since });
  assert.deepEqual([action?.target.node, action?.vmid, action?.epoch], ['pve2', 1_000_101, 1]);
  assert.match(why, /CT 1000101 was already restored from that backup/);
});

test('a copy that another host has kept is not reused, and the next copy gets another vmid', () => {
  const { action } = kept(dead(), false).decides();
  assert.deepEqual([action?.kept, action?.vmid, action?.epoch], [undefined, 2_000_101, 2]);
});

test('a kept copy is deleted once the guest is healthy, a later copy has taken over, or there is a newer backup', () => {
  const unhealthy = { kind: 'unhealthy', reason: '' } as const;
  const own = backupOf({ volid: KEPT.source ?? '', at: NOW - 60 * MINUTE });
  const why = (
    current: Copy,
    backups = [own],
    verdict: Parameters<typeof whyNoLongerReusable>[1]['verdict'] = unhealthy,
  ) => whyNoLongerReusable(KEPT, { verdict, copies: { current }, observation: { backups } });
  assert.equal(why(ORIGINAL), null);
  assert.match(why(ORIGINAL, [own], { kind: 'healthy', reason: '' }) ?? '', /is healthy/);
  assert.match(why(at('pve3/2000101@2')) ?? '', /newer copy/);
  assert.match(why(ORIGINAL, [own, backupOf({ volid: 'nas:backup/newer', at: NOW })]) ?? '', /newer backup/);
  assert.equal(
    why(ORIGINAL, [own, backupOf({ volid: 'nas:backup/half', at: NOW, unfinished: 'it is being written' })]),
    null,
  );
});
