/** A node makes one backup at a time (lib/decide/backups/node-busy.ts). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dueJob } from '../../../../lib/decide/backups/node-busy.ts';
import { MINUTE, NOW } from '../../../support/decide/parts.ts';
import { dueWorld, world, type World } from '../../../support/decide/world.ts';

/** pve1 is making a backup of another guest. */
function busy(w: World): World {
  w.view.dumps = [{ node: 'pve1', guest: '110' }];
  return w;
}

test('an automatic move waits while the node runs another backup, and a manual one waits before the stop', () => {
  const w = busy(
    world()
      .answers('dns', 'refused')
      .failed()
      .record('dns', { restartedAt: NOW - MINUTE }),
  );
  const { kind, why } = w.decides();
  assert.deepEqual(
    [kind, why],
    ['wait', 'busy: pve1 is running a backup of guest 110, and a node runs only one backup at a time'],
  );
  const asked = w.decides('dns', { mode: 'planned' });
  assert.equal(asked.kind, 'failover');
  assert.match(asked.gates.find(({ gate }) => gate === 'busy')?.evidence ?? '', /CT 101 keeps running until/);
});

test('does not wait for a backup on a failed source node', () => {
  assert.equal(busy(dueWorld()).decides().kind, 'failover');
});

test('also waits for a backup of the guest itself', () => {
  const w = busy(world()).changeDetail('pve1', 101, { lock: 'backup' });
  w.view.backupLocks = [{ node: 'pve1', vmid: 101, cut: false }];
  assert.equal(w.decides('dns', { mode: 'planned' }).kind, 'failover');
  w.view.backupLocks = [{ node: 'pve1', vmid: 101, cut: true }];
  assert.equal(w.decides('dns', { mode: 'planned' }).kind, 'blocked');
});

/** How many seconds a move waits at `second` after noon by the node's clock, which is an hour ahead of this host's. */
function waits(
  second: number,
  nextRunMinute: number,
  job: { enabled?: boolean; node?: string } = {},
): number | null {
  const noon = Date.UTC(2026, 10, 22, 12);
  const nodeNow = noon + second * 1000;
  const now = nodeNow - 3_600_000;
  const jobs = [{ id: 'frequent', enabled: true, nextRunAt: noon + nextRunMinute * 60_000, ...job }];
  const due = dueJob(jobs, { node: 'pve1', nodeNow, now });
  return due === null ? null : (due.startedBy - now) / 1000;
}

test('a move lets a job go first that is due within a minute, unless it is disabled or for another node', () => {
  assert.equal(waits(270, 5), 50);
  assert.equal(waits(210, 5), null);
  assert.equal(waits(270, 5, { enabled: false }), null);
  assert.equal(waits(270, 5, { node: 'pve2' }), null);
});

test('a frequent job may still start in the first seconds of a minute, although its next run is later', () => {
  assert.equal(waits(5, 5), 15);
  assert.equal(waits(25, 5), null);
  assert.equal(waits(5, 540), null);
});
