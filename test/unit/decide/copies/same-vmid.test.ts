/** Tests `identity: same-vmid`: its conditions, its obstacles, and how a copy is distinguished from its original. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyKey } from '../../../../lib/decide/copies/names.ts';
import { configMoveObstacles } from '../../../../lib/decide/copies/same-vmid.ts';
import { proofOf } from '../../../../lib/decide/proof/proof.ts';
import { at, backupOf, configOf, copyOf, lineOf, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const SAME = { failover: { identity: 'same-vmid' as const } };

/** `dns` is on pve2 with the vmid that it had on pve1. */
function copied(status: 'running' | 'stopped' = 'running', phase: 'restored' | 'live' = 'live'): World {
  return world()
    .entry('dns', SAME)
    .but((w) => {
      w.view.guests = [];
      w.view.details = [];
      w.node('pve1').netstat = [];
    })
    .copy({ vmid: 101, phase }, status, phase === 'live');
}

function seen(w: World) {
  const { current, superseded, pending, problems } = copiesOf(
    w.container(),
    w.observation,
    w.state.containers['dns'],
  );
  return {
    current: current && copyKey(current),
    others: [superseded.map((i) => copyKey(i)), pending.map((i) => copyKey(i))],
    problems: problems.join('; '),
  };
}

test('the copy is current, and its original is not listed', () => {
  assert.deepEqual(seen(copied()), { current: 'pve2/101@1', others: [[], []], problems: '' });
  assert.deepEqual(seen(copied('stopped', 'restored')), {
    current: null,
    others: [[], ['pve2/101@1']],
    problems: '',
  });
});

test('after a second move, the config of the copy that the state knows has been moved aside', () => {
  const w = copied('stopped', 'restored')
    .record('dns', { current: copyOf({ node: 'pve3', vmid: 101, epoch: 1 }) })
    .but((x) => {
      x.view.lineages = [
        {
          node: 'pve2',
          vmid: 101,
          line: lineOf({ vmid: 101, epoch: 2, phase: 'restored', supersedes: 'pve3/101@1' }),
        },
      ];
    });
  assert.deepEqual(seen(w), { current: null, others: [[], ['pve2/101@2']], problems: '' });
});

test('the state identifies the copy when its node fails', () => {
  const w = copied().dies('pve2').forgets('pve2');
  assert.deepEqual(seen(w), { current: 'pve2/101@1', others: [[], []], problems: '' });
});

test('without the state, a guest on a failed node may be the original or a copy', () => {
  const w = copied().dies('pve2').forgets('pve2').record('dns', { current: null });
  assert.match(seen(w).problems, /CT 101 on pve2 may be the original of dns or a newer copy/);
  // Another host has moved the guest there since.
  w.record('dns', { current: copyOf({ node: 'pve1', vmid: 101 }) });
  assert.match(seen(w).problems, /has no record of it on that node/);
});

test('the state identifies a copy whose lineage line was removed manually', () => {
  assert.deepEqual(seen(copied().but((x) => void (x.view.lineages = []))), seen(copied()));
});

test('without the state, a backup identifies the copy on a failed node', () => {
  const w = copied().dies('pve2').forgets('pve2').record('dns', { current: null });
  const [backup] = w.observation.backups;
  assert.ok(backup?.archived != null);
  const lineage = lineOf({ vmid: 101, epoch: 1 });
  w.observation.backups = [backupOf({ archived: { ...backup.archived, lineage } })];
  assert.deepEqual(seen(w), { current: 'pve2/101@1', others: [[], []], problems: '' });
});

function proofOfOriginal(w: World) {
  return proofOf({
    copy: at('pve1/101@0'),
    observation: w.observation,
    probes: [],
    inventory: w.inventory,
    state: w.state,
    now: NOW,
  });
}

test('an original whose config was moved is proven stopped by its node’s netstat and the copy’s line', () => {
  const w = copied('stopped', 'restored');
  assert.equal(proofOfOriginal(w).level, 2);
  w.node('pve1').netstat = [101];
  assert.match(proofOfOriginal(w).rests.join(), /netstat of the node shows an interface of CT 101/);
  assert.equal(proofOfOriginal(w).level, 0);
  w.node('pve1').netstat = null;
  assert.equal(proofOfOriginal(w).level, 0);
  w.node('pve1').netstat = [];
  // An unrelated container with that vmid proves nothing.
  w.view.lineages = [];
  assert.equal(proofOfOriginal(w).level, 0);
  w.view.lineages = [{ node: 'pve2', vmid: 101, line: lineOf({ vmid: 101, supersedes: 'pve3/101@0' }) }];
  assert.equal(proofOfOriginal(w).level, 0);
});

test('the proof unreachable is not enough, whatever the inventory accepts', () => {
  const w = world()
    .entry('dns', { failover: { identity: 'same-vmid', proof: 'offline-accepted' } })
    .failed()
    .dies('pve1');
  const decision = w.decides();
  assert.equal(decision.kind, 'blocked');
  assert.match(decision.why, /is probably off.*failover\.identity: same-vmid requires stronger proof/);
  assert.equal(w.reads('pve1', 'off').decides().action?.vmid, 101);
});

test('lists the obstacles to moving a config', () => {
  const obstacles = (w: World, config = configOf()): string =>
    configMoveObstacles({
      guest: w.container(),
      current: at('pve1/101@0'),
      view: w.view,
      cluster: w.inventory.clusters['home'],
      config,
    })
      .map((o) => o.what)
      .join('; ');
  assert.equal(obstacles(world()), '');
  const [root] = configOf().mounts;
  assert.ok(root !== undefined);
  assert.match(
    obstacles(world(), configOf({ mounts: [{ ...root, source: 'nas:101/vm-101-disk-0.raw' }] })),
    /^rootfs \(nas:101\/vm-101-disk-0\.raw\) is on shared storage/,
  );
  assert.match(obstacles(world().guard('pve1', 101)), /the HA entry ct:101 \(disabled\)/);
  assert.match(obstacles(world().but((w) => void (w.view.standalone = true))), /stand-alone/);
});
