import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Decision } from '../../../lib/model/decision.ts';
import { HOUR, MINUTE, NOW, probeOf } from '../../support/decide/parts.ts';
import { dueWorld, failedGates, world, type World } from '../../support/decide/world.ts';

const stopTask = { type: 'vzstop', user: 'root@pam', endedAt: NOW - MINUTE, ok: true };

const rows: (readonly [string, Decision['kind'], RegExp, World])[] = [
  ['healthy', 'none', /checks pass/, world()],
  ['below the threshold', 'wait', /2 of 3 failures/, world().dies('pve1').failed('dns', 2)],
  ['auto is not allowed', 'blocked', /auto: /, dueWorld().entry('dns', { failover: { auto: false } })],
  ['mode: observe', 'none', /mode: observe allows no action/, dueWorld().entry('dns', { mode: 'observe' })],
  ['dead node', 'failover', /restore .* on pve2 as CT 1000101 to replace CT 101 on pve1/, dueWorld()],
  [
    'stopped unexpectedly',
    'start',
    /^start CT 101 on pve1 .*\(one attempt\)/,
    world().answers('dns', 'silent').stops('pve1', 101).failed(),
  ],
  [
    'its service hangs',
    'restart',
    /^restart CT 101 on pve1 .*\(one attempt\)/,
    world().answers('dns', 'refused').failed(),
  ],
  [
    'it hangs again after a restart',
    'failover',
    /stop and back up CT 101/,
    world()
      .answers('dns', 'refused')
      .failed()
      .record('dns', { restartedAt: NOW - HOUR }),
  ],
  [
    'restart: 0',
    'failover',
    /stop and back up/,
    world()
      .entry('dns', { failover: { restart: 0 } })
      .answers('dns', 'refused')
      .failed(),
  ],
  [
    'its state is unknown, on an online node',
    'failover',
    /stop and back up/,
    world().answers('dns', 'refused').failed().changeDetail('pve1', 101, { status: null }),
  ],
  [
    'stopped manually, regardless of earlier failures',
    'none',
    /no action is taken/,
    world().answers('dns', 'silent').stops('pve1', 101, { lastTask: stopTask }).failed(),
  ],
  [
    'inconclusive, regardless of earlier failures',
    'wait',
    /canaries/,
    dueWorld().but((w) => w.observation.canaries.splice(0, 2, probeOf('silent'), probeOf('silent'))),
  ],
  [
    'an operation is in progress',
    'none',
    /operation op-1 is in progress/,
    dueWorld().but((w) => w.busy.set('dns', 'op-1')),
  ],
  [
    'the error state forbids a restart in place',
    'blocked',
    /error state/,
    world()
      .answers('dns', 'refused')
      .failed()
      .record('dns', { error: { at: NOW, reason: 'no space', operation: 'op-1' } }),
  ],
  [
    'the cooldown allows a restart in place',
    'restart',
    /one attempt/,
    world()
      .answers('dns', 'refused')
      .failed()
      .record('dns', { lastFailoverAt: NOW - MINUTE }),
  ],
];

/** Stopped on an online node, and no other node can take it. */
const stuck = (restartedAt: number | null, downSince = NOW - 12 * MINUTE): World =>
  world()
    .entry('dns', { nodes: [], failover: { restart: 0 } })
    .answers('dns', 'silent')
    .stops('pve1', 101)
    .failed()
    .record('dns', { restartedAt, downSince });
rows.push(
  [
    'it has stopped, and has no target node',
    'start',
    /^start CT 101 on pve1 .* cannot be failed over now/,
    stuck(null),
  ],
  ['its start failed a moment ago', 'blocked', /no target node is available/, stuck(NOW - 4 * MINUTE)],
  ['its start failed some minutes ago', 'start', /^start CT 101 on pve1/, stuck(NOW - 6 * MINUTE)],
  [
    'it has stopped soon after a failover',
    'start',
    /^start CT 101 on pve1/,
    stuck(null).record('dns', { lastFailoverAt: NOW - 10 * MINUTE }),
  ],
  ['it has been down for a long time', 'blocked', /no target node/, stuck(NOW - HOUR, NOW - 3 * HOUR)],
  [
    'it has stopped, and something else responds at its address',
    'blocked',
    /no target node is available/,
    stuck(null).answers('dns', 'refused'),
  ],
  [
    'it hangs, and has no target node',
    'blocked',
    /no target node is available/,
    world()
      .entry('dns', { nodes: [], failover: { restart: 0 } })
      .answers('dns', 'refused')
      .failed(),
  ],
);
for (const [what, kind, why, w] of rows)
  test(`${kind}: ${what}`, () => {
    const decision = w.decides();
    assert.equal(decision.kind, kind, decision.why);
    assert.match(decision.why, why);
    assert.equal(decision.action !== null, kind === 'failover');
  });

test('a manual request does nothing while an operation is in progress', () => {
  const w = dueWorld().but((x) => x.busy.set('dns', 'op-1'));
  assert.equal(w.decides('dns', { mode: 'by-hand' }).kind, 'none');
});

test('a manual request ignores failure counts and health', () => {
  assert.equal(dueWorld().failed('dns', 0).decides('dns', { mode: 'by-hand' }).action?.mode, 'by-hand');
  const blind = dueWorld().but((w) =>
    w.observation.canaries.splice(0, 2, probeOf('silent'), probeOf('silent')),
  );
  assert.equal(blind.decides('dns', { mode: 'by-hand' }).kind, 'failover');
});

test('a manual request never acts on a guest with mode: observe', () => {
  const decision = dueWorld().entry('dns', { mode: 'observe' }).decides('dns', { mode: 'by-hand' });
  assert.equal(decision.kind, 'blocked');
  assert.deepEqual(failedGates(decision), ['mode']);
});

test('a manual request for a guest with mode: observe and no vmids for copies is blocked without a crash', () => {
  const w = dueWorld().entry('dns', {
    mode: 'observe',
    nodes: [],
    failover: { vmids: [], restoreStorage: '' },
  });
  assert.equal(w.decides('dns', { mode: 'by-hand' }).kind, 'blocked');
});

test('a request decides only on its own guest', () => {
  const w = dueWorld().has({ name: 'web', vmid: 102 }, 'pve2');
  assert.deepEqual(
    w.decisions({ container: 'web', mode: 'planned' }).map((d) => d.container),
    ['web'],
  );
});

test('every blocked decision names a fix', () => {
  for (const change of [
    (w: World) => w.entry('dns', { failover: { auto: false } }),
    (w: World) => w.but((x) => void (x.view.storages = [])),
    (w: World) => w.but((x) => void (x.observation.backups = [])),
    (w: World) => w.but((x) => void (x.view.mayGuard = false)),
    (w: World) => w.but((x) => void (x.view.fences = [])).but((x) => void (x.fences['pve1'] = [])),
  ]) {
    const decision = change(dueWorld()).decides();
    assert.equal(decision.kind, 'blocked');
    for (const gate of decision.gates) assert.equal(gate.flip === null, gate.ok, gate.gate);
  }
});

test('makes one decision per guest that is not off, ordered by priority and name', () => {
  const w = world();
  for (const [name, priority] of [
    ['b', 5],
    ['a', 5],
    ['z', 1],
  ] as const)
    w.has({ name, priority, vmid: 110 + name.charCodeAt(0) }, 'pve2');
  w.entry('b', { mode: 'off' });
  assert.deepEqual(
    w.decisions().map((d) => d.container),
    ['z', 'a', 'dns'],
  );
});
