import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assess } from '../../../../lib/decide/decide.ts';
import { updateCounts, isStopReminderDue } from '../../../../lib/decide/health/counts.ts';
import { recordNodeStops } from '../../../../lib/decide/nodes/shutdown.ts';
import { recordReachability } from '../../../../lib/decide/nodes/unreachable-since.ts';
import type { PowerTask } from '../../../../lib/model/cluster/observation.ts';
import type { Verdict } from '../../../../lib/model/decision.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import { at, containerOf, HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

function verdictOf(w: World): Verdict {
  const found = assess(w.inventory, w.observation, w.state).find((a) => a.guest.name === 'dns');
  assert.ok(found !== undefined);
  return found.verdict;
}

/** A task that ended this many minutes ago, after five seconds. */
function task(type: PowerTask['type'], minutes: number, patch: Partial<PowerTask> = {}): PowerTask {
  const endedAt = NOW - minutes * MINUTE;
  const vmid = type === 'stopall' || type === 'startall' ? null : 101;
  return {
    node: 'pve1',
    type,
    vmid,
    user: 'root@pam',
    startedAt: endedAt - 5_000,
    endedAt,
    ok: true,
    ...patch,
  };
}

/** The cluster's lists have these tasks. */
const listed = (w: World, ...tasks: PowerTask[]): World =>
  w.but(() => void (w.view.powerTasks = [...(w.view.powerTasks ?? []), ...tasks]));
/** The guest is stopped on an online node, whose task log ends with this task. */
function ended(type: PowerTask['type'], minutes: number, patch: Partial<PowerTask> = {}): World {
  const { user, startedAt, endedAt, ok, ours } = task(type, minutes, patch);
  const lastTask = {
    type,
    user,
    startedAt,
    endedAt: endedAt ?? NOW,
    ok,
    ...(ours === undefined ? {} : { ours }),
  };
  return world().answers('dns', 'silent').stops('pve1', 101, { lastTask });
}
const seen = (w: World, minutes: number): World =>
  w.but(() => void (w.state.lastSeenOnline['home/pve1'] = NOW - minutes * MINUTE));
const dead = (): World => world().dies('pve1');
/** A `stopall` that a poll has seen begin. */
const RUNNING_STOP = {
  startedAt: NOW - 7 * MINUTE,
  endedAt: null,
  seenAt: NOW - 7 * MINUTE,
  downAt: null,
  backAt: null,
};
const HA = { sid: 'ct:101', group: null, comment: '' };

const rows: readonly (readonly [string, Verdict['kind'] | 'grace', RegExp, World])[] = [
  // Only the container was stopped.
  [
    'another token has stopped it',
    'stopped-by-hand',
    /ansible@pve!deploy/,
    ended('vzstop', 1, { user: 'ansible@pve!deploy' }),
  ],
  ['ProxWarden has stopped it', 'unhealthy', /stopped on pve1/, ended('vzstop', 1, { ours: true })],
  [
    'it was started since, and stopped unexpectedly',
    'unhealthy',
    /stopped on pve1/,
    ended('vzstart', 1).record('dns', { stoppedByHand: 'stopped by root@pam' }),
  ],
  [
    'the stop is remembered after a migration to a node without its tasks',
    'stopped-by-hand',
    /^stopped by root@pam$/,
    world()
      .answers('dns', 'silent')
      .stops('pve1', 101)
      .record('dns', { stoppedByHand: 'stopped by root@pam' }),
  ],
  [
    'the HA manager keeps it stopped',
    'stopped-by-hand',
    /requested HA state is stopped/,
    ended('vzstop', 1).but((w) => w.view.ha.push({ ...HA, state: 'stopped' })),
  ],
  [
    'the HA manager keeps it disabled, and its node has failed',
    'stopped-by-hand',
    /requested HA state is disabled/,
    dead()
      .forgets('pve1')
      .but((w) => w.view.ha.push({ ...HA, state: 'disabled' })),
  ],
  [
    'the HA manager should keep it stopped, but it is listed as running',
    'unhealthy',
    /offline/,
    dead().but((w) => w.view.ha.push({ ...HA, state: 'disabled' })),
  ],
  [
    'an autostart block is not a manual stop',
    'unhealthy',
    /offline/,
    dead()
      .forgets('pve1')
      .but((w) => w.view.ha.push({ ...HA, state: 'disabled', comment: 'ProxWarden guard of op-1' })),
  ],
  [
    'its node has failed, the state is lost, and the cluster still lists the stop',
    'stopped-by-hand',
    /vzshutdown\) before pve1 stopped responding/,
    listed(dead().forgets('pve1'), task('vzstart', 60), task('vzshutdown', 5)),
  ],
  [
    'a start follows the listed stop',
    'unhealthy',
    /offline/,
    listed(dead().forgets('pve1'), task('vzshutdown', 60), task('vzstart', 5)),
  ],
  [
    'the listed stop was by ProxWarden',
    'unhealthy',
    /offline/,
    listed(dead().forgets('pve1'), task('vzstop', 5, { ours: true })),
  ],
  [
    'the listed stop is of another guest',
    'unhealthy',
    /offline/,
    listed(dead().forgets('pve1'), task('vzstop', 5, { vmid: 102 })),
  ],
  [
    'the task list is so long that a node shutdown may have dropped out',
    'unhealthy',
    /offline/,
    listed(
      dead().forgets('pve1'),
      ...Array.from({ length: 20 }, (_, i) => task('vzshutdown', 5, { vmid: 101 + i })),
    ),
  ],
  // The remembered stop was that of another copy.
  [
    'the original was stopped manually, but the copy is down',
    'unhealthy',
    /offline/,
    world()
      .copy({}, 'stopped')
      .dies('pve2')
      .record('dns', { stoppedByHand: 'stopped by root@pam', stoppedCopy: 'home/101@0' }),
  ],
  [
    'the copy was stopped manually',
    'stopped-by-hand',
    /pve2 cannot be queried/,
    world()
      .copy({}, 'stopped')
      .dies('pve2')
      .record('dns', { stoppedByHand: 'stopped by root@pam', stoppedCopy: 'home/1000101@1' }),
  ],
  // The container's node was shut down or rebooted.
  [
    'the node is offline after a stopall',
    'grace',
    /pve1 was shut down or rebooted/,
    seen(listed(dead(), task('stopall', 3), task('vzshutdown', 3)), 3),
  ],
  [
    'the node went offline during a stopall',
    'grace',
    /rebootGrace/,
    seen(listed(dead(), task('stopall', 3, { endedAt: null })), 3),
  ],
  [
    'the reboot grace period is over',
    'unhealthy',
    /offline/,
    seen(listed(dead(), task('stopall', 15), task('vzshutdown', 15)), 15),
  ],
  [
    'the inventory sets a longer grace period',
    'grace',
    /1 h/,
    seen(listed(dead().entry('dns', { rebootGraceMs: HOUR }), task('stopall', 15)), 15),
  ],
  [
    'the inventory sets no grace period',
    'unhealthy',
    /offline/,
    seen(listed(dead().entry('dns', { rebootGraceMs: 0 }), task('stopall', 0)), 1),
  ],
  [
    'the node failed without a stopall',
    'unhealthy',
    /offline/,
    seen(listed(dead(), task('startall', 600)), 1),
  ],
  [
    'the stopall was on another node',
    'unhealthy',
    /offline/,
    seen(listed(dead(), task('stopall', 3, { node: 'pve3' })), 3),
  ],
  [
    'the node stayed online after a bulk stop, and then failed',
    'unhealthy',
    /offline/,
    seen(listed(dead(), task('stopall', 8, {})), 1),
  ],
  [
    'the node booted after the stopall, and then failed',
    'unhealthy',
    /offline/,
    seen(listed(dead(), task('stopall', 8), task('startall', 6)), 6),
  ],
  [
    'a run saw the node online again before it failed',
    'unhealthy',
    /offline/,
    seen(dead(), 7).but(
      (w) =>
        void (w.state.nodeStops['home/pve1'] = {
          startedAt: NOW - 9 * MINUTE,
          endedAt: NOW - 8 * MINUTE,
          seenAt: NOW - 8 * MINUTE,
          downAt: NOW - 8 * MINUTE,
          backAt: NOW - 7 * MINUTE,
        }),
    ),
  ],
  [
    'the shutdown was a fence by ProxWarden',
    'unhealthy',
    /offline/,
    seen(listed(dead(), task('stopall', 3)), 3).but(
      (w) => void (w.state.fenced['home/pve1'] = { at: NOW - 3 * MINUTE, othersOnline: [] }),
    ),
  ],
  [
    'the clock was set back since',
    'unhealthy',
    /offline/,
    dead().but(
      (w) =>
        void (w.state.nodeStops['home/pve1'] = {
          startedAt: NOW + HOUR,
          endedAt: NOW + HOUR,
          seenAt: NOW + HOUR,
          downAt: NOW + HOUR,
          backAt: null,
        }),
    ),
  ],
  [
    'the node’s clock is ahead, so the time of the poll counts',
    'grace',
    /rebootGrace/,
    listed(dead(), task('stopall', -60)),
  ],
  [
    'the node hangs without its API, but is still in the cluster',
    'grace',
    /rebootGrace/,
    seen(listed(dead(), task('stopall', 3), task('vzshutdown', 3)), 3).but(
      (w) => void (w.node('pve1').online = true),
    ),
  ],
  [
    'the node went offline after a stopall of six minutes, during which the guest passed its checks',
    'grace',
    /rebootGrace/,
    seen(listed(dead(), task('stopall', 1, { startedAt: NOW - 7 * MINUTE }), task('vzshutdown', 1)), 1)
      .record('dns', { lastHealthyAt: NOW - 2 * MINUTE })
      .but((w) => void (w.state.nodeStops['home/pve1'] = RUNNING_STOP)),
  ],
  // The node responds, and is shutting down or booting.
  [
    'the stopall has been waiting for another guest for seven minutes',
    'grace',
    /rebootGrace/,
    listed(ended('vzshutdown', 6), task('stopall', 0, { startedAt: NOW - 7 * MINUTE, endedAt: null })).but(
      (w) => void (w.state.nodeStops['home/pve1'] = RUNNING_STOP),
    ),
  ],
  [
    'the stopall has just ended, and the inventory sets no grace period',
    'grace',
    /shut down or rebooted/,
    listed(ended('vzshutdown', 1), task('stopall', 1)).entry('dns', { rebootGraceMs: 0 }),
  ],
  [
    'the node is stopping its guests',
    'grace',
    /rebootGrace/,
    listed(ended('vzshutdown', 0), task('stopall', 0, { endedAt: null })),
  ],
  [
    'the node is stopping its guests, and this one still runs without its service',
    'grace',
    /rebootGrace/,
    listed(world().answers('dns', 'refused'), task('stopall', 0, { endedAt: null })),
  ],
  [
    'the node has stopped its guests, and still responds',
    'grace',
    /rebootGrace/,
    listed(ended('vzshutdown', 1), task('stopall', 1)),
  ],
  [
    'the node still responds long after a bulk stop',
    'stopped-by-hand',
    /vzshutdown/,
    listed(ended('vzshutdown', 4), task('stopall', 4)),
  ],
  [
    'the node has booted and is starting its guests',
    'grace',
    /rebootGrace/,
    listed(ended('vzshutdown', 8), task('stopall', 8), task('startall', 6)),
  ],
  [
    'the node is starting its guests, and this one already runs',
    'grace',
    /rebootGrace/,
    listed(world().answers('dns', 'refused'), task('stopall', 8), task('startall', 6)),
  ],
  [
    'the node has been starting its guests for longer than the grace period',
    'unhealthy',
    /stopped on pve1/,
    listed(ended('vzshutdown', 20), task('stopall', 20), task('startall', 18)),
  ],
  [
    'the guest was started after the boot, and stopped unexpectedly',
    'unhealthy',
    /stopped on pve1/,
    listed(ended('vzstart', 5), task('stopall', 8), task('startall', 6)),
  ],
  [
    'the guest has been healthy since the boot',
    'unhealthy',
    /refused/,
    listed(world().answers('dns', 'refused'), task('stopall', 8), task('startall', 6)).record('dns', {
      lastHealthyAt: NOW - 2 * MINUTE,
    }),
  ],
  [
    'the guest was stopped manually long before the reboot',
    'stopped-by-hand',
    /vzstop/,
    listed(ended('vzstop', 90), task('stopall', 20), task('startall', 18)),
  ],
  [
    'an earlier reboot stopped it, and another reboot followed',
    'unhealthy',
    /stopped on pve1/,
    listed(
      ended('vzshutdown', 90),
      task('stopall', 90),
      task('startall', 88),
      task('stopall', 40),
      task('startall', 38),
    ),
  ],
  [
    'an earlier bulk stop stopped it, and a reboot followed',
    'stopped-by-hand',
    /vzshutdown/,
    listed(ended('vzshutdown', 90), task('stopall', 90), task('stopall', 40), task('startall', 38)),
  ],
];
for (const [what, kind, reason, w] of rows)
  test(`${kind}: ${what}`, () => {
    const verdict = verdictOf(w);
    const found = verdict.until === undefined ? verdict.kind : 'grace';
    assert.equal(found, kind, verdict.reason);
    assert.match(verdict.reason, reason);
  });

test('autostart: proxwarden starts the guest after a boot, whoever requested the reboot', () => {
  const back = listed(ended('vzshutdown', 8), task('stopall', 8), task('startall', 6)).but(
    (w) => void (w.node('pve1').uptimeSeconds = 360),
  );
  assert.equal(back.decides().kind, 'wait');
  const ours = back.entry('dns', { failover: { autostart: 'proxwarden' } }).decides();
  assert.equal(ours.kind, 'start', ours.why);
});

test('the state tracks a node through shutdown, absence and return', () => {
  const w = listed(dead(), task('stopall', 0));
  const state = { ...w.state, lastSeenOnline: { 'home/pve1': NOW - MINUTE } };
  const step = (seenNow: World, now: number): void => {
    recordNodeStops(state, seenNow.view, now);
    recordReachability(state, seenNow.view, seenNow.inventory, now);
  };
  step(w, NOW);
  assert.deepEqual(state.nodeStops['home/pve1'], {
    startedAt: NOW - 5_000,
    endedAt: NOW,
    seenAt: NOW,
    downAt: NOW,
    backAt: null,
  });
  // The list no longer has the task, but the state does.
  step(dead(), NOW + MINUTE);
  assert.equal(state.nodeStops['home/pve1'].backAt, null);
  step(world(), NOW + 2 * MINUTE);
  assert.equal(state.nodeStops['home/pve1'].backAt, NOW + 2 * MINUTE);
  // A manual reboot is not an outage, but the next failure is.
  assert.deepEqual(state.returned, { 'home/pve1': { at: NOW + 2 * MINUTE } });
  step(dead(), NOW + 10 * MINUTE);
  step(world(), NOW + 13 * MINUTE);
  assert.deepEqual(state.returned, {
    'home/pve1': { at: NOW + 13 * MINUTE, outageAt: NOW + 13 * MINUTE },
  });
});

const byHand: Verdict = { kind: 'stopped-by-hand', reason: 'stopped by root@pam (vzstop)' };
const DAY = 24 * HOUR;

test('sends a reminder once a day while the guest stays stopped', () => {
  const record = { ...emptyGuestState(), current: at('pve1/101@0') };
  let now = updateCounts(record, byHand, containerOf(), NOW);
  assert.deepEqual([now.stoppedSince, now.stoppedToldAt], [NOW, NOW]);
  assert.equal(isStopReminderDue(now, NOW + DAY - 1), false);
  now = updateCounts(now, { kind: 'inconclusive', reason: 'no view' }, containerOf(), NOW + HOUR);
  assert.equal(isStopReminderDue(now, NOW + DAY), false, 'not while nothing is known');
  now = updateCounts(now, byHand, containerOf(), NOW + DAY);
  assert.deepEqual([now.stoppedSince, isStopReminderDue(now, NOW + DAY)], [NOW, true]);
  const told = { ...now, stoppedToldAt: NOW + DAY };
  assert.equal(
    isStopReminderDue(updateCounts(told, byHand, containerOf(), NOW + DAY + HOUR), NOW + DAY + HOUR),
    false,
  );
  const back = updateCounts(told, byHand, containerOf(), NOW);
  assert.equal(back.stoppedToldAt, NOW, 'the clock was set back, so the day starts again');
});

test('a node reboot is not remembered as a manual stop of the guest, and changes no count', () => {
  const record = {
    ...emptyGuestState(),
    current: at('pve1/101@0'),
    failures: 1,
    countedAt: NOW - MINUTE,
  };
  const after = updateCounts(record, { ...byHand, until: NOW + HOUR }, containerOf(), NOW);
  assert.deepEqual([after.stoppedByHand, after.stoppedSince, after.failures], [null, null, 1]);
});

test('a manual stop of another copy starts a new record', () => {
  const record = { ...emptyGuestState(), current: at('pve1/101@0') };
  const first = updateCounts(record, byHand, containerOf(), NOW);
  const moved = { ...first, current: at('pve2/1000101@1') };
  const second = updateCounts(moved, { ...byHand, reason: 'stopped by eve@pve' }, containerOf(), NOW + HOUR);
  assert.deepEqual(
    [second.stoppedByHand, second.stoppedCopy, second.stoppedSince],
    ['stopped by eve@pve', 'home/1000101@1', NOW + HOUR],
  );
});
