/** A node makes one backup at a time (lib/decide/backups/node-busy.ts). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINUTE, NOW } from '../parts.ts';
import { dueWorld, world, type World } from '../world.ts';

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
