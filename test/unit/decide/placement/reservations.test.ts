/** Tests the resources that are reserved for copies beyond the memory in use, and the order of restores. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { existingReservations } from '../../../../lib/decide/placement/reservations.ts';
import {
  whyFailoverWaits,
  preparesAhead,
  whyRestoreWaits,
  pendingCopyOf,
} from '../../../../lib/decide/placement/restore-slots.ts';
import type { PendingCopy } from '../../../../lib/model/copies/pending-copy.ts';
import { GIB, HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { dueWorld, world, type World } from '../../../support/decide/world.ts';

type Making = Parameters<typeof pendingCopyOf>[0];

const PVE2 = { cluster: 'home', node: 'pve2' };

function coming(patch: Partial<PendingCopy> = {}): PendingCopy {
  return {
    operation: 'op-1',
    container: 'web',
    target: PVE2,
    vmid: 1_000_102,
    restoring: true,
    turn: true,
    backups: 'home/nas',
    takes: { memory: 4 * GIB, memoryUsed: 4 * GIB, disks: { local: 30 * GIB }, backups: 'nas' },
    ...patch,
  };
}

function memoryOf(w: World, pendingCopies: readonly PendingCopy[] = []): number {
  return (existingReservations(w.observation, pendingCopies).get('home/pve2') ?? 0) / GIB;
}

/** A copy of `dns` on pve2, made this long ago, that uses a quarter of its GiB. */
function copied(ago: number): World {
  const w = world().copy({ node: 'pve2', at: NOW - ago });
  for (const guest of w.view.guests) guest.memUsed = GIB / 4;
  return w;
}

test('a copy from the last hour reserves its whole memory limit', () => {
  assert.equal(memoryOf(copied(MINUTE)), 0.75);
  assert.equal(memoryOf(copied(HOUR)), 0);
  assert.equal(memoryOf(copied(-HOUR)), 0.75, 'the clock was set back');
});

test('stopped guests reserve memory on a node that has just booted', () => {
  const w = world()
    .runs('pve2', 300, { memMax: 2 * GIB })
    .stops('pve2', 300, { onboot: true });
  assert.equal(memoryOf(w), 0);
  w.node('pve2').uptimeSeconds = 60;
  assert.equal(memoryOf(w), 2);
  w.changeDetail('pve2', 300, { onboot: false });
  assert.equal(memoryOf(w), 0, 'its config has no autostart');
  const standby = world()
    .runs('pve2', 999_100_101, { memMax: 2 * GIB, tags: ['proxwarden-standby'] })
    .stops('pve2', 999_100_101, { onboot: true });
  standby.node('pve2').uptimeSeconds = 60;
  assert.equal(memoryOf(standby), 0, 'a standby waits for a failover');
});

test('a running operation reserves its memory, less what its copy already uses', () => {
  const w = world();
  assert.equal(memoryOf(w, [coming()]), 4);
  w.runs('pve2', 1_000_102, { memMax: 4 * GIB, memUsed: GIB });
  assert.equal(memoryOf(w, [coming({ restoring: false })]), 3);
  assert.equal(memoryOf(w, [coming({ takes: null })]), 0, 'a journal of an earlier version');
});

test('an operation reserves disk space until its restore is over', () => {
  const local = (copy: PendingCopy): number | undefined =>
    existingReservations(world().observation, [copy]).get('home/pve2/local');
  assert.equal(local(coming()), 30 * GIB);
  assert.equal(local(coming({ restoring: false })), undefined);
});

test('resources that another process has reserved are not assigned again', () => {
  const w = dueWorld()
    .entry('dns', { nodes: [PVE2] })
    .uses('pve1', 101, GIB);
  const takes = { memory: 15 * GIB, memoryUsed: 15 * GIB, disks: {}, backups: 'nas' };
  w.pendingCopies.push(coming({ restoring: false, takes }));
  const { kind, why } = w.decides();
  assert.equal(kind, 'blocked');
  assert.match(why, /pve2: the node has 0 B of free memory \(after 15 GiB reserved for other guests\)/);
});

test('at the restore limit a failover waits, and still reserves its resources', () => {
  const w = dueWorld().entry('dns', { nodes: [PVE2], priority: 1 });
  w.has({ name: 'late', vmid: 105, nodes: [PVE2] })
    .answers('late', 'silent')
    .failed('late')
    .uses('pve1', 101, GIB)
    .uses('pve1', 105, GIB)
    .uses('pve2', 700, 9.5 * GIB);
  w.node('pve2').memUsed = 10.5 * GIB;
  w.pendingCopies.push(coming());
  assert.equal(w.decides().kind, 'failover', 'one is prepared while another is restored');
  w.pendingCopies.push(
    coming({ container: 'db', turn: false, takes: { memory: 0, disks: {}, backups: 'nas' } }),
  );
  const { kind, why, gates } = w.decides();
  assert.equal(kind, 'wait');
  assert.equal(
    why,
    'turn: web is being restored on pve2 and db is next, and the limit is 1 (limits.restoresPerNode)',
  );
  assert.equal(gates.at(-1)?.flip, 'wait for the next run');
  assert.match(w.decides('late').why, /pve2: the node has 512 MiB of free memory \(after 5 GiB reserved/);
  assert.equal(w.decides('dns', { mode: 'by-hand' }).kind, 'failover', 'a manual failover does not wait');
});

const limits = { restoresPerNode: 1, restoresPerStorage: 2 };
const turns: readonly (readonly [string, readonly PendingCopy[], RegExp | null])[] = [
  ['nobody', [], null],
  ['one on another node', [coming({ target: { ...PVE2, node: 'pve3' } })], null],
  [
    'one on the node of that name of another cluster',
    [coming({ target: { ...PVE2, cluster: 'office' } })],
    null,
  ],
  ['one on this node', [coming()], /web is being restored on pve2, and the limit is 1/],
  ['one whose restore is over', [coming({ restoring: false })], null],
  [
    'two from the storage',
    ['pve3', 'pve4'].map((node) => coming({ container: node, target: { ...PVE2, node } })),
    /pve3, pve4 are being restored from nas, and the limit is 2 \(limits.restoresPerStorage\)/,
  ],
  ['one that waits for its turn', [coming({ turn: false })], /web is next on pve2, and the limit is 1/],
  [
    'one that waits for a place on another storage',
    [
      coming({ container: 'pve3', target: { ...PVE2, node: 'pve3' }, backups: 'home/pbs' }),
      coming({ container: 'pve4', target: { ...PVE2, node: 'pve4' }, backups: 'home/pbs' }),
      coming({ turn: false, backups: 'home/pbs' }),
    ],
    null,
  ],
  [
    'two from another storage',
    ['pve3', 'pve4'].map((node) => coming({ target: { ...PVE2, node }, backups: 'home/pbs' })),
    null,
  ],
];
for (const [what, others, expected] of turns)
  test(`the restore queue, with ${what} in progress`, () => {
    const why = whyRestoreWaits(limits, others, PVE2, 'home/nas');
    if (expected === null) assert.equal(why, null);
    else assert.match(why ?? '', expected);
  });

const FROM_FAILED_NODE = { target: PVE2, sourceAlive: false, retire: 'ha-guard' } as const;

test('a standby waits only for six unclaimed standbys in its own cluster', () => {
  const action = { ...FROM_FAILED_NODE, standby: { vmid: 999_100_101, node: 'pve2', volid: 'nas:backup/a' } };
  const why = (length: number, patch: Partial<PendingCopy>) =>
    whyFailoverWaits(
      limits,
      Array.from({ length }, () => coming(patch)),
      action,
      'home/nas',
    );
  assert.equal(why(6, { promoting: true }), '6 other standbys are being prepared');
  assert.equal(why(5, { promoting: true }), null);
  assert.equal(why(6, { promoting: true, target: { ...PVE2, cluster: 'office' } }), null);
  assert.equal(why(6, { restoring: true }), null);
});

test('one more failover per restore slot may be prepared in advance', () => {
  const next = coming({ container: 'db', turn: false });
  const why = (...others: PendingCopy[]): string | null =>
    whyFailoverWaits(limits, others, FROM_FAILED_NODE, 'home/nas');
  assert.equal(why(coming()), null);
  assert.equal(why(next), null);
  assert.match(
    why(coming(), next) ?? '',
    /^web is being restored on pve2 and db is next, and the limit is 1 /,
  );
  assert.match(why(next, coming({ turn: false })) ?? '', /^db, web are next on pve2, and the limit is 1 /);
  const elsewhere = ['pve3', 'pve4', 'pve5', 'pve6'].map((node) => coming({ target: { ...PVE2, node } }));
  assert.match(why(...elsewhere) ?? '', /are being restored from nas, and the limit is 2 /);
  assert.ok(preparesAhead({ sourceAlive: false, retire: 'ha-guard' }));
  assert.ok(!preparesAhead({ sourceAlive: true, retire: 'onboot-off' }), 'it serves until it is stopped');
  assert.ok(!preparesAhead({ sourceAlive: false, retire: 'config-moved' }));
});

test('the restore after a failed standby counts toward the restore limits', () => {
  const decided = dueWorld().decides().action;
  assert.ok(decided !== null);
  const action = { ...decided, standby: { vmid: 998_000_101, node: 'pve2', volid: decided.volid ?? '' } };
  const data = {
    target: null,
    vmid: null,
    volid: null,
    live: null,
    turn: true,
    restored: false,
    undoing: null,
  };
  const op: Making = {
    id: 'op-1',
    container: 'dns',
    kind: 'failover',
    status: 'running',
    attempt: 0,
    action,
    data,
  };
  assert.equal(pendingCopyOf(op)?.restoring, false);
  assert.equal(pendingCopyOf({ ...op, data: { ...data, standbyGone: true } })?.restoring, true);
  assert.equal(pendingCopyOf({ ...op, attempt: 1 })?.restoring, true);
});

test('operations that create no copy, or have ended, reserve nothing', () => {
  const { action } = dueWorld().decides();
  assert.ok(action !== null);
  const data = {
    target: null,
    vmid: null,
    volid: null,
    live: null,
    turn: true,
    restored: false,
    undoing: null,
  };
  const op: Making = {
    id: 'op-1',
    container: 'dns',
    kind: 'failover',
    status: 'running',
    attempt: 0,
    action,
    data,
  };
  const read = (patch: Partial<Making>): PendingCopy | null => pendingCopyOf({ ...op, ...patch });
  assert.deepEqual(read({}), {
    operation: 'op-1',
    container: 'dns',
    target: PVE2,
    vmid: 1_000_101,
    restoring: true,
    turn: true,
    backups: 'home/nas',
    takes: {
      memory: GIB,
      disks: { local: 8 * GIB },
      backups: 'nas',
      bytes: GIB,
      // The data, and ext4's overhead for a disk of 8 GiB.
      needs: { local: { bytes: Math.ceil(1.2 * GIB), node: 'pve2', usedBefore: 0 } },
    },
  });
  assert.equal(read({ status: 'done' }), null);
  assert.equal(read({ kind: 'restart', action: null }), null);
  const later = read({
    data: { ...data, target: { ...PVE2, node: 'pve3' }, live: { vmid: 2_000_101, epoch: 2 }, restored: true },
  });
  assert.deepEqual([later?.target.node, later?.vmid, later?.restoring], ['pve3', 2_000_101, false]);
  // A first attempt at home was started and stopped again; the second one takes a free vmid in another cluster.
  const elsewhere = { cluster: 'attic', node: 'pve9' };
  const second = read({
    data: { ...data, target: elsewhere, vmid: 10_000_101, live: { vmid: 1_000_101, epoch: 1 } },
  });
  assert.deepEqual([second?.target, second?.vmid, second?.restoring], [elsewhere, 10_000_101, true]);
});
