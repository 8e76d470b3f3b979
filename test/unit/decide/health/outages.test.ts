/** Tests how outages add up (lib/decide/health/outages.ts). */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  repeatedOutagesText,
  updateOutages,
  outageFailoverReason,
} from '../../../../lib/decide/health/outages.ts';
import type { Verdict } from '../../../../lib/model/decision.ts';
import { emptyGuestState } from '../../../../lib/model/state/empty-state.ts';
import type { GuestState } from '../../../../lib/model/state/state.ts';
import { containerOf, HOUR, copyOf, MINUTE, NOW, probeOf } from '../../../support/decide/parts.ts';
import { failedGates, world, type World } from '../../../support/decide/world.ts';

type Kind = Verdict['kind'];

/** The record after runs a minute apart, the last one now. Each letter is a run: healthy, unhealthy, in doubt, stopped manually. */
function after(runs: string, change: (w: World) => unknown = () => undefined, held = false): GuestState {
  const w = world();
  change(w);
  const kinds: Readonly<Record<string, Kind>> = {
    h: 'healthy',
    u: 'unhealthy',
    d: 'inconclusive',
    s: 'stopped-by-hand',
  };
  let record: GuestState = { ...emptyGuestState(), current: copyOf() };
  runs.split('').forEach((letter, index) => {
    const now = NOW - (runs.length - 1 - index) * MINUTE;
    const verdict = { kind: kinds[letter] ?? 'healthy', reason: '' };
    const folded: GuestState = { ...record, verdict };
    if (verdict.kind === 'healthy') folded.lastHealthyAt = now;
    const outages = updateOutages(record, folded, {
      guest: containerOf(),
      observation: w.observation,
      current: copyOf(),
      held,
      elsewhere: false,
      lacksNeed: false,
      runs: index === 0 ? [] : [now - MINUTE],
      now,
    });
    record = { ...folded, outages };
  });
  return record;
}

const refused = (w: World): unknown => w.answers('dns', 'refused');

test('three short outages within an hour are reported, and five allow a move', () => {
  const told = after('huuhhuuhhuuh', refused);
  assert.equal(repeatedOutagesText(told, false, NOW), 'down 3 times in the last hour, 6 min in total');
  assert.equal(outageFailoverReason(told), null);
  assert.match(
    outageFailoverReason(after('huuh'.repeat(5), refused)) ?? '',
    /^down 5 times .* 10 min in total$/,
  );
});

test('repeated outages are reported until only one is left, and has ended a while ago', () => {
  const one = after('huuhh', refused);
  assert.equal(repeatedOutagesText(one, false, NOW), null);
  assert.match(repeatedOutagesText(one, true, NOW) ?? '', /^last down at \d\d:\d\d, after repeated outages$/);
  assert.equal(repeatedOutagesText(one, true, NOW + HOUR / 4), null);
  assert.match(repeatedOutagesText(after('huuhhuuh', refused), true, NOW + HOUR / 2) ?? '', /^down 2 times/);
  assert.equal(repeatedOutagesText(one, true, NOW + 2 * HOUR), null, 'although there has been no run since');
  assert.equal(repeatedOutagesText(after(`huuh${'h'.repeat(61)}`, refused), true, NOW), null);
});

const MANY = 'huuh'.repeat(6);
for (const [what, runs, change, held] of [
  ['in maintenance', MANY, refused, true],
  ['inconclusive runs', 'hddh'.repeat(9), refused, false],
  ['manual stops', 'hssh'.repeat(9), refused, false],
  [
    'a backup holds the guest',
    MANY,
    (w: World) => w.answers('dns', 'refused').changeDetail('pve1', 101, { lock: 'backup' }),
    false,
  ],
] as const)
  test(`outages that don't count: ${what}`, () => {
    assert.equal(repeatedOutagesText(after(runs, change, held), true, NOW), null);
  });

test('outages caused by a manual reboot do not count, but those that led to one do', () => {
  const reboot = (startedAt: number) => (w: World) => {
    w.answers('dns', 'refused');
    const task = {
      node: 'pve1',
      type: 'vzreboot',
      vmid: 101,
      user: 'root@pam',
      startedAt,
      endedAt: null,
      ok: true,
    };
    w.view.powerTasks = [{ ...task, type: 'vzreboot' }];
  };
  // The last passed check was three minutes ago, the first failure two.
  assert.equal(repeatedOutagesText(after('huuh', reboot(NOW - 2.5 * MINUTE)), true, NOW), null);
  assert.notEqual(repeatedOutagesText(after('huuh', reboot(NOW - 1.5 * MINUTE)), true, NOW), null);
});

test('error pages are reported, but are no reason for a move', () => {
  const pages = after(MANY, (w) => {
    w.observation.probes['dns'] = [{ ...probeOf('refused'), said: 'failure' }];
  });
  assert.notEqual(repeatedOutagesText(pages, false, NOW), null);
  assert.equal(outageFailoverReason(pages), null);
});

test('the count starts again on another node', () => {
  const before = after(MANY, refused);
  const around = {
    guest: containerOf(),
    observation: world().observation,
    held: false,
    elsewhere: false,
    lacksNeed: false,
    runs: [],
    now: NOW,
  };
  assert.deepEqual(updateOutages(before, before, { ...around, current: copyOf({ node: 'pve2' }) }), []);
});

/** The guest is healthy, but has had repeated outages. */
function shaky(): World {
  return world().record('dns', { outages: after('huuh'.repeat(5), refused).outages });
}

test('moves a guest with repeated outages while it is healthy, without fencing its node', () => {
  const { kind, action, verdict } = shaky().plug('pve1').decides();
  assert.equal(kind, 'failover');
  assert.deepEqual([action?.sourceAlive, action?.fence, action?.volid], [true, [], null]);
  assert.match(verdict.reason, /^healthy now, but was down 5 times/);
});

for (const [what, change] of [
  ['at most once a day', (w: World) => w.record('dns', { autoFailovers: [NOW - 20 * HOUR] })],
  ['not without automatic failover', (w: World) => w.entry('dns', { failover: { auto: false } })],
  ['not with mode: observe', (w: World) => w.entry('dns', { mode: 'observe' })],
  [
    'not during a pause',
    (w: World) => (w.state.paused = { since: NOW, until: null, by: 'anna', reason: '' }),
  ],
  ['not without a target node', (w: World) => w.entry('dns', { nodes: [] })],
] as const)
  test(`the move after outages: ${what}`, () => {
    const w = shaky();
    change(w);
    assert.equal(w.decides().kind, 'none');
  });

test('repeated outages neither shorten a grace period nor justify a fence', () => {
  const w = shaky()
    .dies('pve1')
    .plug('pve1')
    .entry('dns', { nodeGraceMs: 10 * MINUTE })
    .failed();
  w.record('dns', { streak: { kind: 'silent', since: NOW - MINUTE } });
  const decision = w.decides();
  assert.deepEqual([decision.kind, failedGates(decision)], ['wait', ['grace']]);
});
