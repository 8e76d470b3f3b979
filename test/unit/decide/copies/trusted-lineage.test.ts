/**
 * Tests forged lineage lines: a line is text in a guest's notes, and anybody who may edit the notes of another guest can write
 * one there.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyKey } from '../../../../lib/decide/copies/names.ts';
import { trackedGuests } from '../../../../lib/decide/copies/removed-guests.ts';
import { lineageClaims } from '../../../../lib/decide/copies/trusted-lineage.ts';
import { PROXWARDEN_TAG } from '../../../../lib/model/copies/lineage.ts';
import { detailOf, guestOf, copyOf, lineOf, MAC } from '../../../support/decide/parts.ts';
import { dueWorld, failedGates, world, type World } from '../../../support/decide/world.ts';

const OTHER_MAC = 'BC:24:11:66:66:66';

/** An unrelated guest whose notes claim that it is a later copy of dns. */
function forged(w: World, vmid = 666, macs: string[] = [OTHER_MAC]): World {
  w.runs('pve3', vmid, { tags: [PROXWARDEN_TAG] }, { tags: [PROXWARDEN_TAG], macs });
  w.view.lineages.push({ node: 'pve3', vmid, line: lineOf({ node: 'pve3', vmid, epoch: 5 }) });
  return w;
}

function seen(w: World) {
  const { current, superseded, problems } = copiesOf(
    w.container('dns'),
    w.observation,
    w.state.containers['dns'],
  );
  return {
    current: current === null ? null : copyKey(current),
    superseded: superseded.map((i) => copyKey(i)),
    doubted: problems.filter((p) => p.includes('not trusted')).length,
  };
}

test('a forged lineage line is reported, and the original stays current', () => {
  const original = { current: 'pve1/101@0', superseded: [], doubted: 1 };
  assert.deepEqual(seen(forged(world())), original);
  // A vmid from the list makes no difference, because the interfaces belong to another guest.
  assert.deepEqual(seen(forged(world(), 5_000_101)), original);
  // If nothing is known of its interfaces, or it has none, its vmid has to be in the list.
  assert.deepEqual(seen(forged(world(), 666, [])), original);
});

test('a forged lineage line blocks a failover until an operator has checked it, and never triggers one', () => {
  const decision = forged(dueWorld()).decides();
  assert.equal(decision.kind, 'blocked');
  assert.deepEqual(failedGates(decision), ['lineage']);
  assert.match(
    decision.gates.map((g) => g.evidence).join('\n'),
    /CT 666 on pve3 .* not trusted because its MAC is/,
  );
});

test('a lineage line is trusted by the MAC addresses of the inventory, state or original, or by the vmid alone', () => {
  const believed = (w: World): number =>
    lineageClaims(w.container(), w.observation, w.state.containers['dns']).believed.length;
  assert.equal(believed(forged(world(), 666, [MAC])), 1, 'of the original');
  assert.equal(believed(forged(world().entry('dns', { macs: [OTHER_MAC] }))), 1, 'of the inventory');
  const unknown = (vmid: number): World =>
    forged(
      world().but((w) => {
        w.state.containers = {};
        w.view.details = [];
      }),
      vmid,
    );
  assert.equal(believed(unknown(5_000_101)), 1, 'a vmid of the list');
  assert.equal(believed(unknown(666)), 0);
  const remembered = forged(world()).record('dns', {
    current: copyOf({ node: 'pve3', vmid: 666, epoch: 5, phase: 'live' }),
  });
  assert.equal(believed(remembered), 1, 'the state knows it');
});

test('trusts the lineage lines of a guest that was removed from the inventory', () => {
  const w = world().copy({ cluster: 'home' });
  // An unrelated guest has the original's vmid in the cluster of the newest copy.
  w.view.details = [detailOf('pve1', 101, { macs: [OTHER_MAC] }), detailOf('pve2', 1_000_101)];
  w.view.guests = [guestOf('pve1', 101), guestOf('pve2', 1_000_101, { tags: [PROXWARDEN_TAG] })];
  w.state.containers = {};
  const [guest] = trackedGuests({ guests: {} }, w.observation, w.state);
  assert.equal(guest?.copies.current?.vmid, 1_000_101);
});
