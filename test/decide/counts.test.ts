import assert from 'node:assert/strict';
import { test } from 'node:test';
import { updateCounts } from '../../lib/decide/health/counts.ts';
import type { Verdict } from '../../lib/model/decision.ts';
import { emptyGuestState, type GuestState } from '../../lib/model/state/state.ts';
import { appendRunTime, rarePollingProblem } from '../../lib/decide/health/poll-rate.ts';
import { containerOf, MINUTE, NOW, type ContainerPatch } from './parts.ts';
import { fc } from '../seeded.ts';

type VerdictKind = Verdict['kind'];

const guest = containerOf();

/** Folds verdicts, each this many seconds after the one before. */
function run(steps: readonly (readonly [VerdictKind, number])[], from = emptyGuestState()): GuestState {
  let now = from.countedAt ?? NOW;
  return steps.reduce((record, [kind, seconds]) => {
    now += seconds * 1000;
    return updateCounts(record, { kind, reason: 'because' }, guest, now);
  }, from);
}

const unhealthy = (times: number, seconds = 60) =>
  Array.from({ length: times }, () => ['unhealthy', seconds] as const);

const rows: readonly (readonly [string, readonly (readonly [VerdictKind, number])[], Partial<GuestState>])[] =
  [
    ['the first failure counts at once', unhealthy(1), { failures: 1, down: false }],
    ['consecutive failures add up to the threshold', unhealthy(3), { failures: 3, down: true }],
    ['below the threshold it is not down', unhealthy(2), { failures: 2, down: false }],
    [
      'a success in between starts anew',
      [...unhealthy(2), ['healthy', 60], ['unhealthy', 60]],
      { failures: 1 },
    ],
    ['a run within half an interval moves nothing', [...unhealthy(1), ['unhealthy', 29]], { failures: 1 }],
    ['a run after half an interval counts', [...unhealthy(1), ['unhealthy', 30]], { failures: 2 }],
    [
      'many quick runs are no more than the slow ones',
      [...unhealthy(1), ...unhealthy(9, 3)],
      { failures: 1 },
    ],
    ['a gap of three intervals still is consecutive', [...unhealthy(2), ['unhealthy', 180]], { failures: 3 }],
    ['a longer gap starts anew', [...unhealthy(2), ['unhealthy', 181]], { failures: 1 }],
    ['a clock set back starts anew', [...unhealthy(2), ['unhealthy', -3600]], { failures: 1 }],
    [
      'another runner whose clock is a little behind moves nothing',
      [...unhealthy(2), ['unhealthy', -2]],
      { failures: 2 },
    ],
    ['a clock set forward starts anew', [...unhealthy(2), ['unhealthy', 3600]], { failures: 1 }],
    ['an inconclusive run moves nothing', [...unhealthy(2), ['inconclusive', 60]], { failures: 2 }],
    [
      'after inconclusive runs it goes on, within three intervals',
      [...unhealthy(2), ['inconclusive', 60], ['inconclusive', 60], ['unhealthy', 60]],
      { failures: 3 },
    ],
    [
      'after inconclusive runs for longer it starts anew',
      [...unhealthy(2), ['inconclusive', 100], ['inconclusive', 100], ['unhealthy', 60]],
      { failures: 1 },
    ],
    ['a stop by hand moves nothing', [...unhealthy(2), ['stopped-by-hand', 60]], { failures: 2 }],
    [
      'one success does not end a trouble of two',
      [...unhealthy(3), ['healthy', 60]],
      { failures: 0, down: true },
    ],
    [
      'as many successes as recoveryThreshold end it',
      [...unhealthy(3), ['healthy', 60], ['healthy', 60]],
      { failures: 0, successes: 2, down: false },
    ],
    [
      'a failure between the successes does not let it end',
      [...unhealthy(3), ['healthy', 60], ['unhealthy', 60], ['healthy', 60]],
      { successes: 1, down: true },
    ],
  ];
for (const [what, steps, expected] of rows)
  test(what, () => {
    const record = run(steps);
    assert.deepEqual({ ...record, ...expected }, record);
  });

test('the first failure of a series is remembered, and forgotten with it', () => {
  const series = run(unhealthy(3));
  assert.equal(series.firstFailureAt, NOW + MINUTE);
  assert.equal(run([['healthy', 60]], series).firstFailureAt, null);
});

/** For how many minutes the container has been out after these verdicts, one a minute (or after so many minutes). */
function outFor(steps: readonly (VerdictKind | 'grace' | 'held' | number)[]): number | null {
  let [now, record, runs] = [NOW, emptyGuestState(), [] as number[]];
  for (const step of steps) {
    now += MINUTE * (typeof step === 'number' ? step : 1);
    if (typeof step === 'number') continue;
    const kind = step === 'grace' ? 'stopped-by-hand' : step === 'held' ? 'unhealthy' : step;
    const verdict = { kind, reason: 'because', ...(step === 'grace' ? { until: now } : {}) };
    record = updateCounts(record, verdict, guest, now, { runs, held: step === 'held' });
    runs = appendRunTime(runs, now);
  }
  return record.firstFailureAt === null ? null : (now - record.firstFailureAt) / MINUTE;
}

const outages: readonly (readonly [string, Parameters<typeof outFor>[0], number | null])[] = [
  ['a run that can not say why', ['healthy', 'inconclusive', 'unhealthy', 'unhealthy'], 2],
  ['many of them', [...Array<'inconclusive'>(9).fill('inconclusive'), 'unhealthy'], 9],
  ['the time that a reboot gets', ['healthy', ...Array<'grace'>(15).fill('grace'), 'unhealthy'], 15],
  ['not what was before an answer', ['unhealthy', 'healthy', 'unhealthy', 'unhealthy'], 1],
  ['not what a person wants to be down', ['unhealthy', 'stopped-by-hand', 'unhealthy'], 0],
  ['not a maintenance', ['unhealthy', 'held', 'held', 'unhealthy'], 0],
  ['not a time without runs', ['unhealthy', 60, 'unhealthy', 'unhealthy'], 1],
  ['nothing when it answers', ['unhealthy', 'inconclusive', 'healthy'], null],
];
for (const [what, steps, minutes] of outages)
  test(`an outage holds ${what}`, () => assert.equal(outFor(steps), minutes));

test('a restart in place is forgotten only when the container has recovered', () => {
  const restarted = { ...run(unhealthy(3)), restartedAt: NOW };
  assert.equal(run([['healthy', 60]], restarted).restartedAt, NOW);
  assert.equal(
    run(
      [
        ['healthy', 60],
        ['healthy', 60],
      ],
      restarted,
    ).restartedAt,
    null,
  );
});

test('who stopped it is remembered while nothing can be seen, and forgotten with the next sight of it', () => {
  const stopped = run([['stopped-by-hand', 60]]);
  assert.equal(stopped.stoppedByHand, 'because');
  assert.equal(run([['inconclusive', 60]], stopped).stoppedByHand, 'because');
  assert.equal(run([['unhealthy', 60]], stopped).stoppedByHand, null);
  assert.equal(run([['healthy', 60]], stopped).stoppedByHand, null);
});

/** Makes runs at these distances (seconds), which all find the container dead; returns the failures after each. */
function failuresOf(distances: readonly number[], patch: ContainerPatch = {}): number[] {
  const protectedGuest = containerOf(patch);
  let [now, record, runs] = [NOW, emptyGuestState(), [] as number[]];
  return [0, ...distances].map((seconds) => {
    now += seconds * 1000;
    record = updateCounts(record, { kind: 'unhealthy', reason: 'dead' }, protectedGuest, now, { runs });
    runs = appendRunTime(runs, now);
    return record.failures;
  });
}

const paces: readonly (readonly [string, readonly number[], ContainerPatch, readonly number[]])[] = [
  ['interval 10s, a run a minute: it counts', [60, 60], { intervalMs: 10_000 }, [1, 2, 3]],
  ['a newcomer who reads for a minute between runs', [10, 70, 10], { intervalMs: 10_000 }, [1, 2, 3, 4]],
  ['a run every five minutes: it counts once that is known', [300, 300, 300, 300], {}, [1, 1, 1, 2, 3]],
  [
    'a clock that is late, as GitHub’s',
    [300, 900, 400, 1200, 600, 1500, 300],
    { intervalMs: 8 * MINUTE },
    [1, 2, 3, 4, 5, 6, 7, 8],
  ],
  ['one run an hour: never', [3600, 3600, 3600, 3600], {}, [1, 1, 1, 1, 1]],
  ['a laptop that slept for ten minutes', [60, 60, 600, 60], {}, [1, 2, 3, 1, 2]],
  ['two timers, a moment apart: as one', [2, 58, 2, 58], {}, [1, 1, 2, 2, 3]],
  [
    'slow runs, then quick ones: half an interval it stays',
    [300, 300, 300, 5, 5, 5],
    {},
    [1, 1, 1, 2, 2, 2, 2],
  ],
];
for (const [what, distances, patch, expected] of paces)
  test(what, () => assert.deepEqual(failuresOf(distances, patch), expected));

test('runs that are too rare are said to be, and no others', () => {
  const hourly = [0, 1, 2].map((hour) => NOW + hour * 60 * MINUTE);
  assert.match(rarePollingProblem(guest, hourly) ?? '', /runs every 1 h.* 3 in a row are never reached/);
  assert.equal(rarePollingProblem(containerOf({ failureThreshold: 1 }), hourly), null);
  assert.equal(rarePollingProblem(containerOf({ intervalMs: 60 * MINUTE }), hourly), null);
  assert.equal(rarePollingProblem(guest, [...hourly, NOW + 121 * MINUTE]), null);
  assert.equal(rarePollingProblem(guest, hourly.slice(1)), null);
});

const kinds = fc.constantFrom<VerdictKind>('healthy', 'unhealthy', 'stopped-by-hand', 'inconclusive');
const steps = fc.array(fc.tuple(kinds, fc.integer({ min: -7200, max: 7200 })), { maxLength: 30 });

test('an inconclusive run or a stop by hand never moves a count, at whatever time', () => {
  fc.assert(
    fc.property(
      steps,
      fc.constantFrom<VerdictKind>('inconclusive', 'stopped-by-hand'),
      fc.integer({ min: -7200, max: 7200 }),
      (before, kind, seconds) => {
        const record = run(before);
        const after = run([[kind, seconds]], record);
        const shown = {
          verdict: null,
          firstFailureAt: null,
          stoppedByHand: null,
          stoppedCopy: null,
          stoppedSince: null,
          stoppedToldAt: null,
        };
        assert.deepEqual({ ...after, ...shown }, { ...record, ...shown });
      },
    ),
  );
});

test('failures never exceed the unhealthy runs, nor what fits into the time at half an interval each', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(kinds, fc.integer({ min: 0, max: 170 })), { maxLength: 40 }), (all) => {
      const record = run(all);
      const sick = all.filter(([kind]) => kind === 'unhealthy').length;
      const seconds = all.reduce((sum, [, gap]) => sum + gap, 0);
      assert.ok(record.failures <= sick);
      assert.ok(record.failures <= 1 + seconds / 30);
      assert.ok(record.failures === 0 || record.successes === 0);
    }),
  );
});

test('an outage ends with the first answer, also with the one that a failover has seen before any run', () => {
  const down = run(unhealthy(3));
  const [since, again] = [
    down.countedAt ?? 0,
    run(
      [
        ['healthy', 60],
        ['healthy', 60],
      ],
      down,
    ),
  ];
  assert.equal(again.down, false);
  assert.deepEqual(again.streak, { kind: 'healthy', since: since + MINUTE });
  const moved: GuestState = {
    ...down,
    failures: 0,
    verdict: { kind: 'healthy', reason: 'it answers' },
    lastHealthyAt: since + 20_000,
  };
  const after = run(
    [
      ['healthy', 60],
      ['healthy', 60],
    ],
    moved,
  );
  assert.equal(after.streak?.answeredAt, since + 20_000);
  const fails = run(
    [
      ['unhealthy', 60],
      ['healthy', 60],
      ['healthy', 60],
    ],
    moved,
  );
  assert.equal(fails.streak?.answeredAt, undefined);
});

test('a failback before the guest counts as up does not lengthen its outage', () => {
  const recovering = run([['healthy', 60]], run(unhealthy(3)));
  const endedAt = recovering.countedAt ?? 0;
  const movedBack: GuestState = { ...recovering, successes: 0, lastHealthyAt: endedAt + 30_000 };
  assert.equal(run([['healthy', 60]], movedBack).streak?.answeredAt, endedAt);
});
