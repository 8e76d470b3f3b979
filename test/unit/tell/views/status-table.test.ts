import assert from 'node:assert/strict';
import { test } from 'node:test';
import { statusRows, statusTable, type StatusRow } from '../../../../lib/tell/views/status-table.ts';
import { HOUR, copyOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';
import { draftOperation } from '../../../support/state/fixtures.ts';

const healthy = { kind: 'healthy', reason: '1 of 1 checks pass' } as const;
const lease = { host: 'here', pid: 1, started: null, heartbeatAt: NOW };
const running = [{ ...draftOperation('op-20261122T120000-aaaaaa', 'dns'), lease }];

function row(w: World, busy: Parameters<typeof statusRows>[3] = []): StatusRow {
  const [first] = statusRows(w.inventory, w.state, w.observation, busy, NOW);
  assert.ok(first !== undefined);
  return first;
}

test('a healthy guest shows its location, latency and reason', () => {
  assert.deepEqual(row(world().record('dns', { verdict: healthy })), {
    container: 'dns',
    mode: 'protect',
    verdict: 'healthy',
    failures: '0/3',
    where: 'pve1/101@0',
    latencyMs: 3,
    cooldownUntil: null,
    failoversWithinDay: 0,
    maintenance: null,
    error: null,
    detail: '1 of 1 checks pass',
  });
});

const details: readonly (readonly [string, RegExp, StatusRow])[] = [
  [
    'a running operation',
    /^failover in progress: starting \(op-20261122T120000-aaaaaa\)$/,
    row(world(), running),
  ],
  [
    'a guest that is up while its copy still awaits a backup',
    /^up for 5 min, since 11:55; failover in progress: starting \(op-\S+\)$/,
    row(
      world().record('dns', { verdict: healthy }),
      running.map((op) => ({ ...op, data: { ...op.data, verifiedAt: NOW - 5 * MINUTE } })),
    ),
  ],
  [
    'the error state',
    /^ERROR STATE for 5 min, since 11:55 \(op-1\): it broke$/,
    row(world().record('dns', { error: { at: NOW - 5 * MINUTE, reason: 'it broke', operation: 'op-1' } })),
  ],
  [
    'a recent failover',
    /^moved 1 h ago \(11:00\); 1 of 1 checks pass$/,
    row(world().record('dns', { verdict: healthy, lastFailoverAt: NOW - HOUR })),
  ],
  [
    'the cooldown after a failover',
    /^moved 5 min ago \(11:55\); 1 of 1 checks pass; no automatic move until 12:55 unless its node fails$/,
    row(
      world().record('dns', {
        verdict: healthy,
        lastFailoverAt: NOW - 5 * MINUTE,
        autoFailovers: [NOW - 6 * MINUTE],
      }),
    ),
  ],
  [
    'a guest that has reached maxPerDay',
    /^1 of 1 checks pass; 2 automatic failovers within 24 h, so the next one must be manual \(failover\.maxPerDay\)$/,
    row(world().record('dns', { verdict: healthy, autoFailovers: [NOW - 6 * MINUTE, NOW - 9 * MINUTE] })),
  ],
  [
    'maintenance',
    /^node pve1 is in maintenance \(set by anna\), for another 1 h, until 13:00 \(new disk\); 1 of 1 checks pass$/,
    row(
      world()
        .record('dns', { verdict: healthy })
        .but(
          (w) =>
            (w.state.maintenance['home/pve1'] = {
              since: NOW,
              until: NOW + HOUR,
              by: 'anna',
              reason: 'new disk',
            }),
        ),
    ),
  ],
  ['a guest that was never polled', /^not polled yet$/, row(world().but((w) => (w.state.containers = {})))],
];
for (const [what, detail, { detail: said }] of details)
  test(`the detail column: ${what}`, () => assert.match(said, detail));

test('marks unknown values in every column', () => {
  const w = world().but((x) => {
    x.state.containers = {};
    x.observation.probes = {};
  });
  const { verdict, where, latencyMs } = row(w);
  assert.deepEqual([verdict, where, latencyMs], ['unknown', 'home/?', null]);
  assert.match(statusTable([row(w)], 200), / - +not polled yet$/);
});

test('a guest with mode: off has no row', () => {
  const w = world().entry('dns', { mode: 'off' });
  assert.deepEqual(statusRows(w.inventory, w.state, null, [], NOW), []);
});

test('the table has a header and one line per guest, and fits the width', () => {
  const w = world()
    .has({ name: 'web', vmid: 102 }, 'pve2')
    .record('web', { current: copyOf({ node: 'pve2', vmid: 102 }) });
  const text = statusTable(statusRows(w.inventory, w.state, w.observation, [], NOW), 60);
  const lines = text.split('\n');
  assert.equal(lines.length, 3);
  assert.match(lines[0] ?? '', /^GUEST +HEALTH/);
  assert.ok(lines.every((l) => l.length <= 60));
  assert.match(statusTable([], 200), /^GUEST +MODE +HEALTH +FAILURES +LOCATION +LATENCY +DETAIL$/);
});
