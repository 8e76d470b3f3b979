/** Tests that nodes and services get time to come up after a power cut, without a fence, restart or failover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINUTE, NOW } from '../../../support/decide/parts.ts';
import { dueWorld, failedGates, world, type World } from '../../../support/decide/world.ts';

/**
 * All other nodes have been up for this many minutes, and pve1 was last seen that long ago. By default its plug reports that it
 * has power.
 */
function back(
  minutes: readonly number[],
  seenAgo: number | null,
  power: 'on' | 'off' | 'unknown' = 'on',
): World {
  const w = dueWorld();
  w.view.fences = [];
  w.reads('pve1', power);
  for (const [index, minute] of minutes.entries()) w.node(`pve${index + 2}`).uptimeSeconds = minute * 60;
  if (seenAgo !== null) w.state.lastSeenOnline['home/pve1'] = NOW - seenAgo * MINUTE;
  return w;
}

const nodes: readonly (readonly [string, 'wait' | 'failover', World])[] = [
  ['the others have booted, and it has not been seen since', 'wait', back([3, 3], 20)],
  [
    'one of the others has separate power, but had no quorum until the second booted',
    'wait',
    back([9_999, 3], 20),
  ],
  ['the state was lost with the power', 'wait', back([3, 3], null)],
  ['the state is new, and its plug reads off', 'failover', back([3, 3], null, 'off')],
  [
    'it has not been seen since the others booted, and its plug reads off',
    'failover',
    back([3, 3], 20, 'off'),
  ],
  ['one of its two supplies has power', 'wait', back([3, 3], null, 'off').reads('pve1', 'on', 'redfish')],
  [
    'its watchdog has reset it, so it is booting',
    'wait',
    back([3, 3], null, 'unknown').reads('pve1', 'off', 'ha-watchdog'),
  ],
  [
    'the other one of two nodes has booted',
    'wait',
    back([3], 20).but((w) => (w.view.nodes = w.view.nodes.filter(({ name }) => name !== 'pve3'))),
  ],
  [
    'the boot time of the others is unknown',
    'failover',
    back([3, 3], 20).but((w) => w.view.nodes.forEach((node) => (node.uptimeSeconds = null))),
  ],
  ['the others have been up for rebootGrace', 'failover', back([15, 15], 20)],
  ['it failed after the others had booted', 'failover', back([10, 10], 4)],
  ['the others were up the whole time', 'failover', back([9_999, 9_999], 4)],
  ['it had already failed when one of the others booted', 'failover', back([9_999, 16], 20)],
];
for (const [what, kind, w] of nodes)
  test(`an unresponsive node: ${what}: ${kind}`, () => {
    const decision = w.decides();
    assert.equal(decision.kind, kind, decision.why);
    assert.deepEqual(failedGates(decision), kind === 'wait' ? ['boot'] : []);
  });

test('a manual failover does not wait for the node to boot', () => {
  assert.equal(back([3, 3], 20).decides('dns', { mode: 'by-hand' }).kind, 'failover');
});

/** The guest's node has been up for this many minutes, and its service has failed in three runs. */
function up(minutes: number, lastHealthyAgo: number): World {
  const w = world()
    .answers('dns', 'silent')
    .failed()
    .record('dns', { lastHealthyAt: NOW - lastHealthyAgo * MINUTE });
  w.node('pve1').uptimeSeconds = minutes * 60;
  return w;
}
const startall =
  (
    endedAt: number | null,
    startedAt = NOW - 4 * MINUTE,
    node = 'pve1',
    type: 'startall' | 'stopall' = 'startall',
  ) =>
  (w: World) => {
    w.stops('pve1', 101);
    w.view.powerTasks = [{ node, type, vmid: null, user: 'root@pam', startedAt, endedAt, ok: true }];
  };

/** The guest is stopped, and no task shows that its node has begun to start guests. */
const untouched =
  (onboot = true) =>
  (w: World) => {
    w.stops('pve1', 101);
    w.view.powerTasks = [];
    for (const detail of w.view.details) if (detail.vmid === 101) detail.onboot = onboot;
  };

/** The node has been starting its guests for half an hour, and began the last start that many minutes ago. */
function starting(status: 'running' | 'stopped' | null, minutes: number, hasEnded = false): World {
  return up(30, 40).but((w) => {
    if (status !== 'running') w.stops('pve1', 101);
    for (const detail of w.view.details) if (detail.vmid === 101) detail.status = status;
    const lastStartAt = NOW - minutes * MINUTE;
    const times = {
      startedAt: NOW - 29 * MINUTE,
      endedAt: hasEnded ? lastStartAt + MINUTE : null,
      lastStartAt,
    };
    w.view.powerTasks = [
      { node: 'pve1', type: 'startall', vmid: null, user: 'root@pam', ok: true, ...times },
    ];
  });
}

test('the grace period of a boot counts from the last start, whatever the status of the guest', () => {
  const isBooting = (w: World): boolean => w.decides().gates.some(({ gate }) => gate === 'boot');
  for (const status of ['running', 'stopped', null] as const) {
    assert.equal(isBooting(starting(status, 14)), true, `${status}`);
    assert.equal(isBooting(starting(status, 15)), false, `${status}, behind a start that hangs`);
    assert.equal(
      isBooting(starting(status, 2, true)),
      status !== 'stopped',
      `${status}, after the last start`,
    );
  }
});

test('without automatic failover, a guest that its node is still starting gets no advice', () => {
  for (const status of ['running', 'stopped', null] as const) {
    const kinds = [14, 15].map(
      (minutes) =>
        starting(status, minutes)
          .entry('dns', { failover: { auto: false } })
          .decides().kind,
    );
    assert.deepEqual(kinds, ['wait', 'blocked'], `${status}`);
  }
});

const services: readonly (readonly [string, 'wait' | 'restart' | 'start', World])[] = [
  ['the guest runs, and has not responded since the boot', 'wait', up(5, 20)],
  ['the guest has responded since the boot', 'restart', up(5, 4)],
  ['the boot was long ago', 'restart', up(15, 20)],
  ['the node is still starting its guests', 'wait', up(5, 20).but(startall(null))],
  ['the node has started all guests but this one', 'start', up(5, 20).but(startall(NOW - MINUTE))],
  ['the node may delay its autostart by up to five minutes', 'wait', up(4, 20).but(untouched())],
  ['the longest possible autostart delay is over', 'start', up(6, 20).but(untouched())],
  ['the node will not start the guest', 'start', up(4, 20).but(untouched(false))],
  ['another node is still starting its guests', 'start', up(6, 20).but(startall(null, NOW - MINUTE, 'pve2'))],
  [
    'the node is running another task',
    'start',
    up(6, 20).but(startall(null, NOW - MINUTE, 'pve1', 'stopall')),
  ],
  ['the node failed during an earlier startall', 'start', up(6, 20).but(startall(null, NOW - 30 * MINUTE))],
];
for (const [what, kind, w] of services)
  test(`an online node: ${what}: ${kind}`, () => {
    const decision = w.decides();
    assert.equal(decision.kind, kind, decision.why);
  });

test('a node that reports no uptime yet counts as booting only just after its return', () => {
  const isBooting = (returnedAgo: number): boolean =>
    up(0, 30)
      .but(untouched())
      .but((w) => {
        w.node('pve1').uptimeSeconds = null;
        w.state.returned = { 'home/pve1': { at: NOW - returnedAgo * MINUTE } };
      })
      .decides()
      .gates.some(({ gate }) => gate === 'boot');
  assert.deepEqual([0, 3].map(isBooting), [true, false]);
});
