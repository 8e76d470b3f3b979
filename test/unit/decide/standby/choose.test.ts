/** Tests when a failover starts a standby, and when it restores a backup instead. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ObservedStandby } from '../../../../lib/model/copies/standby.ts';
import type { Decision } from '../../../../lib/model/decision.ts';
import {
  archivedOf,
  backupOf,
  detailOf,
  GIB,
  HOUR,
  lineOf,
  MINUTE,
  NOW,
} from '../../../support/decide/parts.ts';
import { dueWorld, world, type World } from '../../../support/decide/world.ts';
import { seenStandby } from '../standby-parts.ts';

const { vmid: VMID, source } = seenStandby();
const target = { cluster: 'home', node: 'pve3' };

/** The guest's node has failed, its newest backup is an hour old, and a standby on pve3 holds it. */
function withStandby(...standbys: readonly Partial<ObservedStandby>[]): World {
  const all = (standbys.length === 0 ? [{}] : standbys).map(seenStandby);
  return dueWorld()
    .entry('dns', { standby: { target } })
    .but((w) => {
      w.observation.backups = [backupOf({ volid: source })];
      w.view.standbys = all;
      for (const standby of all) {
        const stopped = { status: 'stopped', onboot: false };
        w.runs(
          standby.node,
          standby.vmid,
          stopped,
          detailOf(standby.node, standby.vmid, { ...stopped, standby }),
        );
      }
    });
}

const started = ({ action }: Decision): number | undefined => action?.standby?.vmid;
const why = ({ rejected }: Decision): string => rejected.map((one) => `${one.what}: ${one.why}`).join('; ');

test('starts a standby of the chosen backup on its node, regardless of the order of nodes', () => {
  const decision = withStandby().decides();
  assert.deepEqual(decision.action?.standby, { vmid: VMID, node: 'pve3', volid: source });
  assert.deepEqual(decision.action.target, target);
  assert.deepEqual(decision.action.alternatives, [{ cluster: 'home', node: 'pve2' }]);
  assert.match(decision.why, /^start the standby CT 999100101 on pve3, restored from the backup of 1 h ago/);
});

test('a standby needs neither free disk space nor the backup storage', () => {
  const full = withStandby().but((w) => {
    for (const storage of w.view.storages)
      if (storage.node === 'pve3')
        Object.assign(storage, storage.storage === 'nas' ? { active: false } : { used: 100 * GIB });
  });
  assert.equal(started(full.decides()), VMID);
});

for (const [what, patch, reason] of [
  ['runs', { status: 'running' }, /somebody has started it/],
  ['was started once', { startedSinceRestore: true }, /it has been started, and its data may have changed/],
  ['was perhaps started once', { startedSinceRestore: null }, /no longer shows whether it was started/],
  ['is locked', { lock: 'backup' }, /locked \(backup\)/],
  ['would start with its node', { onboot: true }, /onboot=1/],
  ['is connected', { cutOff: false }, /its network has been connected/],
  [
    'has the network of another guest',
    { nets: { net0: 'name=eth0,hwaddr=BC:24:11:09:09:09' } },
    /another guest/,
  ],
] as const)
  test(`a standby that ${what} is left alone, and the backup is restored`, () => {
    const decision = withStandby(patch).decides();
    assert.equal(decision.kind, 'failover');
    assert.equal(started(decision), undefined);
    assert.match(why(decision), reason);
  });

test('a standby of an older backup than the newest is not used', () => {
  const decision = withStandby()
    .but((w) => void w.observation.backups.push(backupOf({ minutes: 5 })))
    .decides();
  assert.equal(started(decision), undefined);
  assert.equal(decision.action?.volid, 'nas:backup/ct101-5min');
  assert.match(why(decision), /is 55 min behind nas:backup\/ct101-5min, but standby.maxLag is 0 s/);
});

test('of two standbys, the one with the newest backup is started', () => {
  const older = source.replace('11_00', '05_00');
  const two = withStandby({ source: older, backupAt: NOW - 7 * HOUR }, { vmid: VMID + 100_000 });
  two.observation.backups.push(backupOf({ volid: older, minutes: 420 }));
  assert.equal(started(two.decides()), VMID + 100_000);
});

test('of two standbys whose backups were pruned, the one with the newest data is started', () => {
  const two = withStandby(
    { source: source.replace('11_00', '05_00'), backupAt: NOW - 7 * HOUR },
    { vmid: VMID + 100_000 },
  );
  two.observation.backups = [];
  assert.equal(started(two.decides()), VMID + 100_000);
});

test('ignores a standby of another guest, or on another node than the inventory sets', () => {
  for (const patch of [{ container: 'web' }, { node: 'pve2' }]) {
    const decision = withStandby(patch).decides();
    assert.equal(started(decision), undefined);
    assert.match(why(decision), /there is none on pve3 yet/);
  }
});

test('a standby of a pruned backup is usable while no newer backup is listed', () => {
  const pruned = (...left: readonly number[]): World =>
    withStandby().but((w) => void (w.observation.backups = left.map((minutes) => backupOf({ minutes }))));
  const decision = pruned(300).decides();
  assert.equal(started(decision), VMID);
  assert.equal(decision.action?.backupAt, NOW - HOUR);
  assert.equal(started(pruned().decides()), VMID);
  assert.equal(started(pruned(10).decides()), undefined);
  // The rules for backups hold for the standby, too.
  assert.equal(
    pruned()
      .entry('dns', { backup: { maxAgeMs: 30 * MINUTE } })
      .decides().kind,
    'blocked',
  );
  assert.equal(
    pruned()
      .entry('dns', { backup: { requireVerified: true } })
      .decides().kind,
    'blocked',
  );
});

test('after a failback, a standby from before the failover is not started, even if its backup was pruned', () => {
  const moved = lineOf({ vmid: 1_000_101, epoch: 1, at: NOW - 5 * HOUR });
  const origin = backupOf({ vmid: moved.vmid, minutes: 125, archived: archivedOf({ lineage: moved }) });
  const sourceOf = (backupAt: number, isListed: boolean): string | null | undefined => {
    const standby = seenStandby({ backupAt });
    const w = world()
      .entry('dns', { standby: { target } })
      .but(({ view }) => Object.assign(view, { guests: [], details: [], standbys: [standby] }))
      .copy({ node: 'pve1', vmid: 101, epoch: 2, at: NOW - 2 * HOUR, source: origin.volid })
      .runs('pve3', VMID, { status: 'stopped' }, { status: 'stopped', onboot: false, standby })
      .dies('pve1')
      .plug('pve1')
      .failed();
    Object.assign(w.state.containers['dns']?.current ?? {}, { source: origin.volid });
    w.observation.backups = [origin, ...(isListed ? [backupOf({ volid: source, at: backupAt })] : [])];
    return w.decides().action?.volid;
  };
  for (const isListed of [true, false])
    assert.deepEqual(
      [isListed, sourceOf(NOW - 6 * HOUR, isListed), sourceOf(NOW - HOUR, isListed)],
      [isListed, origin.volid, source],
    );
});

test('reports a standby that is missing, or whose node does not respond', () => {
  const none = withStandby().but((w) => void (w.view.standbys = []));
  assert.match(why(none.decides()), /a standby: there is none on pve3 yet/);
  const { action } = withStandby().entry('dns', { standby: undefined }).decides();
  assert.equal(action?.standby, undefined);
  const silent = none.but((w) => void Object.assign(w.node('pve3'), { apiAnswers: false }));
  assert.match(why(silent.decides()), /a standby: pve3 does not respond/);
});

test('a request for another node or another backup gets a restore', () => {
  const asked = (request: object) => withStandby().decides('dns', { mode: 'by-hand', ...request });
  assert.equal(started(asked({})), VMID);
  assert.equal(started(asked({ to: target })), VMID);
  assert.equal(started(asked({ to: { cluster: 'home', node: 'pve2' } })), undefined);
});

test('a source on an online node is stopped and backed up even if there is a standby', () => {
  const hanging = withStandby().but((w) => {
    Object.assign(w.node('pve1'), { online: true, apiAnswers: true, netstat: [101] });
    w.view.details.push(detailOf('pve1', 101));
    w.answers('dns', 'refused').record('dns', { restartedAt: 1 });
  });
  const { action } = hanging.decides();
  assert.equal(action?.sourceAlive, true);
  assert.equal(action.standby, undefined);
});
