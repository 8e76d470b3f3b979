import assert from 'node:assert/strict';
import { test } from 'node:test';
import { textOf } from '../../../lib/util/advice.ts';
import { HOUR, lineOf, MINUTE, NOW } from '../../support/decide/parts.ts';
import { dueWorld, failedGates, world, type World } from '../../support/decide/world.ts';

test('a failover that is due passes every gate', () => {
  const decision = dueWorld().decides();
  assert.deepEqual(failedGates(decision), []);
  assert.equal(decision.kind, 'failover');
});

/** Gates for automatic actions. A manual request passes them. */
const automatic: readonly (readonly [string, string, RegExp, (w: World) => World])[] = [
  [
    'auto is false',
    'auto',
    /automatic failover is off/,
    (w) => w.entry('dns', { failover: { auto: false } }),
  ],
  [
    'an earlier operation ended in error',
    'error',
    /in the error state since op-1: it broke/,
    (w) => w.record('dns', { error: { at: NOW, reason: 'it broke', operation: 'op-1' } }),
  ],
  [
    'within the cooldown, with only the proof unreachable',
    'cooldown',
    /59 min ago/,
    (w) => onItsWord(w).record('dns', { lastFailoverAt: NOW - HOUR + MINUTE }),
  ],
  [
    'the clock was set back after the last failover',
    'cooldown',
    /clock was set back/,
    (w) => onItsWord(w).record('dns', { lastFailoverAt: NOW + 2 * HOUR }),
  ],
  [
    'the hour’s limit is reached',
    'limits',
    /6 failovers in the last hour/,
    (w) => hour(w, [1, 2, 3, 4, 5, 59]),
  ],
  [
    'the clock was set back after six failovers',
    'limits',
    /6 failovers/,
    (w) => hour(w, [-9, -9, -9, -9, -9, -9]),
  ],
  [
    'the run’s limit is reached',
    'limits',
    /0 failovers in this run, and the limit is 0/,
    (w) => w.but(() => Object.assign(w.limits, { failoversPerRun: 0, failoversPerHour: 6 })),
  ],
  [
    'it was failed over twice today',
    'flapping',
    /2 times within 24 h and is failing again/,
    (w) => w.record('dns', { autoFailovers: [NOW - 23 * HOUR, NOW - 2 * HOUR] }),
  ],
  [
    'the clock was set back after two failovers',
    'flapping',
    /2 times within 24 h/,
    (w) => w.record('dns', { autoFailovers: [NOW + HOUR, NOW + 30 * HOUR] }),
  ],
  ['two of three nodes are down', 'nodes', /2 of 3 nodes are offline/, (w) => w.dies('pve3')],
];

/** No fence reports the failed node off, and the inventory accepts the proof "unreachable". */
function onItsWord(w: World): World {
  w.view.fences.length = 0;
  return w.entry('dns', { failover: { proof: 'offline-accepted' } });
}

function hour(w: World, minutes: number[]): World {
  w.state.failovers = minutes.map((m) => NOW - m * MINUTE);
  return w;
}

for (const [what, gate, evidence, change] of automatic) {
  test(`blocked by ${gate}: ${what}`, () => {
    const decision = change(dueWorld()).decides();
    assert.equal(decision.kind, 'blocked');
    assert.deepEqual(failedGates(decision), [gate]);
    assert.match(decision.why, evidence);
    assert.notEqual(decision.gates.find((g) => g.gate === gate)?.flip, null);
  });
  test(`does not block a manual failover: ${what}`, () =>
    assert.equal(change(dueWorld()).decides('dns', { mode: 'by-hand' }).kind, 'failover'));
}

/** Gates for both automatic and manual actions. */
const safety: readonly (readonly [string, string, RegExp, (w: World) => World])[] = [
  [
    'two copies of one epoch',
    'lineage',
    /two copies/,
    (w) =>
      w
        .copy({ node: 'pve2' })
        .runs('pve3', 2_000_101)
        .but(() =>
          w.view.lineages.push({
            node: 'pve3',
            vmid: 2_000_101,
            line: lineOf({ node: 'pve3', vmid: 2_000_101 }),
          }),
        ),
  ],
  [
    'an unfinished copy',
    'pending',
    /unfinished copy of operation op-/,
    (w) => w.copy({ phase: 'restored' }, 'stopped', false),
  ],
  [
    'the HA manager runs it',
    'ha',
    /ct:101 is managed by Proxmox VE HA/,
    (w) => w.but(() => w.view.ha.push({ sid: 'ct:101', state: 'started', group: null, comment: '' })),
  ],
  [
    'whether the HA manager runs it is not known',
    'ha',
    /cannot determine/,
    (w) => w.but(() => (w.view.haProblem = 'HA entries: 403')),
  ],
];
for (const [what, gate, evidence, change] of safety)
  for (const request of [undefined, { mode: 'by-hand' } as const])
    test(`blocked by ${gate}, ${request === undefined ? 'automatic' : 'manual'}: ${what}`, () => {
      const decision = change(dueWorld()).decides('dns', request);
      assert.equal(decision.kind, 'blocked');
      assert.ok(failedGates(decision).includes(gate), failedGates(decision).join());
      assert.match(decision.gates.find((g) => g.gate === gate)?.evidence ?? '', evidence);
    });

test('a manual failover is also blocked without quorum', () => {
  const w = dueWorld().but((x) => {
    x.view.via = null;
    x.view.quorate = false;
  });
  const decision = w.decides('dns', { mode: 'by-hand' });
  assert.equal(decision.kind, 'blocked');
  assert.ok(failedGates(decision).includes('quorum'));
});

test('does not advise restoring quorum if every endpoint denies access', () => {
  const shut = (failure: 'tls' | 'auth' | 'network', nodes: number): string => {
    const w = dueWorld().but((x) => {
      x.view.via = null;
      x.view.quorate = false;
      for (const endpoint of x.view.endpoints.slice(0, nodes))
        Object.assign(endpoint, { ok: false, error: 'no', failure, quorate: false });
    });
    const { gates } = w.decides('dns', { mode: 'by-hand' });
    return textOf(gates.find((g) => g.gate === 'quorum')?.flip ?? '');
  };
  assert.match(
    shut('tls', 3),
    /^compare the certificate with `pvenode cert info` on its node, then set its fingerprint/,
  );
  assert.match(shut('auth', 3), /^set a valid api\.token/);
  assert.match(shut('network', 3), /^make an endpoint of the cluster reachable/);
  assert.match(shut('tls', 1), /^restore quorum, or make/);
});

test('the backup of a large guest may hold the lock for hours', () => {
  const w = world().answers('dns', 'refused').failed().changeDetail('pve1', 101, { lock: 'backup' });
  w.view.backupLocks = [{ node: 'pve1', vmid: 101, cut: false }];
  const disk = { key: 'rootfs', kind: 'volume', source: 'local:1', path: '/', backup: true } as const;
  for (const { config } of w.view.details) config.mounts = [{ ...disk, bytes: 270e9, options: {} }];
  const kindAfter = (minutes: number): string =>
    w.record('dns', { firstFailureAt: NOW - minutes * MINUTE }).decides().kind;
  assert.deepEqual([179, 181].map(kindAfter), ['wait', 'blocked']);
});

test('waits up to an hour for a backup that holds the lock, and leaves the lock of an interrupted one to an operator', () => {
  for (const [cut, minutes, kind, why] of [
    [false, 59, 'wait', /a backup of CT 101 on pve1 is running/],
    [false, 61, 'blocked', /a backup of CT 101 on pve1 is running/],
    [true, 5, 'blocked', /still locked by an interrupted backup/],
  ] as const) {
    const w = world()
      .answers('dns', 'refused')
      .failed()
      .record('dns', { firstFailureAt: NOW - minutes * MINUTE })
      .changeDetail('pve1', 101, { lock: 'backup' });
    w.view.backupLocks = [{ node: 'pve1', vmid: 101, cut }];
    const decision = w.decides();
    assert.equal(decision.kind, kind);
    assert.match(decision.why, why);
  }
});

test('a lock blocks on an online node, but not on a failed one', () => {
  const locked = world().answers('dns', 'refused').failed().changeDetail('pve1', 101, { lock: 'backup' });
  assert.deepEqual(failedGates(locked.decides()), ['lock']);
  assert.deepEqual(failedGates(locked.decides('dns', { mode: 'planned' })), ['lock']);
  assert.equal(
    dueWorld()
      .but((w) => void (w.view.guests = w.view.guests.map((g) => ({ ...g, lock: 'backup' }))))
      .decides().kind,
    'failover',
  );
});

test('an expired cooldown and failovers of an hour ago do not block', () => {
  const w = hour(dueWorld(), [60, 61, 62, 63, 64, 65]).record('dns', { lastFailoverAt: NOW - HOUR });
  assert.equal(w.decides().kind, 'failover');
});

test('on an online node the cooldown applies, and each guest counts separately', () => {
  const alive = () => world().answers('dns', 'refused').failed().record('dns', { restartedAt: 1 });
  assert.equal(alive().decides().kind, 'failover');
  assert.deepEqual(
    failedGates(
      alive()
        .record('dns', { lastFailoverAt: NOW - MINUTE })
        .decides(),
    ),
    ['cooldown'],
  );
  assert.deepEqual(failedGates(hour(alive(), [1, 2, 3, 4, 5, 6]).decides()), ['limits']);
});

test('limits count the decisions of this run, in order of priority', () => {
  const w = onItsWord(dueWorld());
  Object.assign(w.limits, { failoversPerRun: 2, failoversPerHour: 6 });
  for (const [name, vmid, priority] of [
    ['web', 102, 1],
    ['db', 103, 2],
  ] as const)
    w.has({ name, vmid, priority, failover: { proof: 'offline-accepted' } })
      .answers(name, 'silent')
      .failed(name);
  w.view.details = [];
  assert.deepEqual(
    w.decisions().map((d) => `${d.container} ${d.kind}`),
    ['web failover', 'db failover', 'dns blocked'],
  );
});

test('the hourly limit also counts the decisions of this run', () => {
  const w = hour(onItsWord(dueWorld()), [1, 2, 3, 4, 5]);
  w.has({ name: 'web', vmid: 102, priority: 1, failover: { proof: 'offline-accepted' } })
    .answers('web', 'silent')
    .failed('web');
  w.view.details = [];
  assert.deepEqual(
    w.decisions().map((d) => d.kind),
    ['failover', 'blocked'],
  );
});

test('views that disagree block automatic and manual failovers', () => {
  const w = dueWorld().but((x) => void Object.assign(x.view.endpoints[2] ?? {}, { online: ['pve3'] }));
  assert.equal(w.decides().kind, 'wait');
  const byHand = w.decides('dns', { mode: 'by-hand' });
  assert.deepEqual([byHand.kind, failedGates(byHand)[0]], ['blocked', 'quorum']);
  assert.match(byHand.why, /the nodes of cluster home disagree/);
});

test('an error state from when the node was online does not block the failover after the node fails', () => {
  const error = { at: NOW, reason: 'its check may be wrong', operation: 'op-1', whileAlive: true } as const;
  assert.equal(dueWorld().record('dns', { error }).decides().kind, 'failover');
  const alive = world().failed().answers('dns', 'refused').record('dns', { error, restartedAt: NOW });
  assert.deepEqual(failedGates(alive.decides()), ['error']);
});

test('failed failovers are retried with growing delays', () => {
  const after = (times: number, at: number) => dueWorld().record('dns', { undone: { times, at } }).decides();
  assert.equal(after(2, NOW).kind, 'failover');
  const waits = after(4, NOW - MINUTE);
  assert.equal(waits.kind, 'blocked');
  assert.match(waits.why, /retry: the last 4 failovers did not succeed; next attempt in 3 min/);
  assert.equal(after(4, NOW - 4 * MINUTE).kind, 'failover');
});

test('a guest is not moved because it responds differently than its check expects', () => {
  const w = world().failed().answers('dns', 'refused').record('dns', { restartedAt: NOW });
  assert.equal(w.decides().kind, 'failover');
  for (const probe of w.observation.probes['dns'] ?? []) Object.assign(probe, { said: 'other' });
  assert.deepEqual(failedGates(w.decides()), ['answers']);
  for (const probe of w.observation.probes['dns'] ?? []) Object.assign(probe, { said: 'failure' });
  assert.equal(w.decides().kind, 'failover', 'a guest that reports its own failure is moved');
});

/** Ten guests of pve1, which has failed; each was moved half an hour ago. */
function tenOf(w: World): World {
  for (let index = 1; index < 10; index += 1) {
    const name = `app-${index}`;
    w.has({ name, vmid: 101 + index })
      .answers(name, 'silent')
      .failed(name);
  }
  w.view.details = [];
  for (const name of Object.keys(w.guests)) w.record(name, { lastFailoverAt: NOW - HOUR / 2 });
  return w;
}

const moved = (w: World): number => w.decisions().filter(({ kind }) => kind === 'failover').length;

test('all guests of a fenced node count as one failover, without a cooldown', () => {
  const w = tenOf(dueWorld());
  assert.equal(moved(w), 10);
  // Ten guests of another node that was off, and four that were moved individually.
  const at = NOW - 20 * MINUTE;
  w.state.failovers = [...Array.from({ length: 10 }, () => at), NOW - 1, NOW - 2, NOW - 3, NOW - 4];
  w.state.failoversOff = Array.from({ length: 10 }, (_, n) => ({
    at,
    container: `c${n}`,
    node: 'home/pve2',
  }));
  assert.equal(moved(w), 10);
  w.state.failovers.push(NOW - 5);
  assert.match(w.decides().why, /6 failovers in the last hour, and the limit is 6/);
  // This run has moved one of the ten already, and the rest belong to it.
  w.state.failovers.pop();
  w.state.failovers.push(NOW - 6);
  w.state.failoversOff.push({ at: NOW - 6, container: 'app-1', node: 'home/pve1' });
  assert.equal(moved(w), 10);
});

test('guests also count as one failover if their node is about to be fenced', () => {
  const w = tenOf(dueWorld());
  w.view.fences.length = 0;
  assert.equal(moved(w.reads('pve1', 'on')), 10);
});

test('guests count individually if their node is only unreachable', () => {
  const w = tenOf(dueWorld());
  w.view.fences.length = 0;
  for (const name of Object.keys(w.guests))
    w.entry(name, { failover: { proof: 'offline-accepted' } }).record(name, { lastFailoverAt: null });
  assert.equal(moved(w), 3);
});

test('the daily limit also applies to the guests of a fenced node', () => {
  const w = tenOf(dueWorld()).record('dns', { autoFailovers: [NOW - 2 * HOUR, NOW - HOUR] });
  assert.deepEqual(failedGates(w.decides()), ['flapping']);
});

test('the step that keeps a used, unfinished copy first shuts down the running original', () => {
  const { gates } = dueWorld()
    .copy({ phase: 'restored' }, 'running', false)
    .changeDetail('pve1', 101, { status: 'running' })
    .decides('dns');
  assert.match(
    textOf(gates.find(({ gate }) => gate === 'pending')?.flip ?? ''),
    /`pct shutdown 101` on pve1, then `proxwarden adopt dns /,
  );
});
