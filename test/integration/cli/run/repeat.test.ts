/** Tests `--for 55s --every 10s`: when runs start and end, and their combined exit code. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  repeatRuns,
  parseSchedule,
  scheduleFromIntervals,
  repeatWithoutGaps,
} from '../../../../lib/cli/run/repeat.ts';
import { Series, type IterationResult, type SeriesRun } from '../../../../lib/cli/run/series.ts';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import { EXIT, FailedError, InputError, LockedError, type ExitCode } from '../../../../lib/util/errors.ts';
import { containerOf } from '../../../support/decide/parts.ts';

const PACE = { forMs: 55_000, everyMs: 10_000 };

interface Played {
  /** The start times of the runs, in seconds since the first one. */
  readonly at: readonly number[];
  readonly code: ExitCode;
  readonly tookMs: number;
  readonly failures: readonly string[];
}

/** Simulates runs that each take a while and then return a code or throw. */
async function play(
  runs: readonly (readonly [ms: number, end: ExitCode | Error | IterationResult])[],
  stopAfterMs?: number,
): Promise<Played> {
  const clock = new VirtualClock();
  const stop = new AbortController();
  const begun = clock.now();
  const at: number[] = [];
  const failures: string[] = [];
  if (stopAfterMs !== undefined) void clock.sleep(stopAfterMs).then(() => stop.abort(new Error('SIGTERM')));
  const done = repeatRuns(
    PACE,
    { clock, signal: stop.signal, failed: (error) => failures.push(error.message) },
    async () => {
      const [ms, end] = runs[at.length] ?? runs.at(-1) ?? [0, EXIT.ok];
      at.push((clock.now() - begun) / 1000);
      await clock.sleep(ms, stop.signal);
      if (end instanceof Error) throw end;
      return typeof end === 'number' ? { code: end } : end;
    },
  );
  const code = await clock.run(done);
  return { at, code, tookMs: clock.now() - begun, failures };
}

test('runs start on schedule, skip the slots that they miss, and end before the deadline', async () => {
  assert.deepEqual((await play([[2000, EXIT.ok]])).at, [0, 10, 20, 30, 40, 50]);
  // Judging by the longest run so far, a run that starts at 50 s would not end by 55 s.
  assert.deepEqual((await play([[6000, EXIT.ok]])).at, [0, 10, 20, 30, 40]);
  const missed = await play([
    [12_000, EXIT.ok],
    [1000, EXIT.ok],
  ]);
  assert.deepEqual(missed.at, [0, 20, 30, 40]);
  assert.ok(missed.tookMs <= 55_000);
  // A 30-minute restore makes this the last run. The next cron invocation handles the other guests.
  assert.deepEqual((await play([[1_800_000, EXIT.ok]])).at, [0]);
});

test('a failing guest is polled again as soon as the next failure can be counted', async () => {
  const hurry = { code: EXIT.unhealthy, soonMs: 5_000 };
  const { at } = await play([
    [1000, EXIT.ok],
    [2000, hurry],
    [1000, hurry],
    [1000, EXIT.ok],
  ]);
  assert.deepEqual(at, [0, 10, 17, 23, 30, 40, 50]);
  assert.deepEqual((await play([[1000, { ...hurry, soonMs: 30_000 }]])).at, [0, 10, 20, 30, 40, 50]);
});

test('setting the clock back between two runs does not extend the schedule', async () => {
  const virtual = new VirtualClock();
  let [runs, backMs] = [0, 0];
  const clock = {
    now: () => virtual.now() - backMs,
    async sleep(ms: number) {
      await virtual.sleep(ms);
      backMs = 3_600_000;
    },
  };
  const { signal } = new AbortController();
  const done = repeatRuns(PACE, { clock, signal, failed: assert.ifError }, async () => {
    runs += 1;
    return { code: EXIT.ok };
  });
  assert.deepEqual([await virtual.run(done), runs], [EXIT.ok, 1]);
});

test('returns the most significant exit code of all runs', async () => {
  const coded = async (...codes: ExitCode[]): Promise<ExitCode> =>
    (await play([...codes, ...Array<ExitCode>(6).fill(codes.at(-1) ?? EXIT.ok)].map((code) => [0, code])))
      .code;
  assert.equal(await coded(EXIT.ok), EXIT.ok);
  assert.equal(await coded(EXIT.unhealthy, EXIT.ok), EXIT.unhealthy);
  assert.equal(await coded(EXIT.unhealthy, EXIT.blocked, EXIT.inconclusive, EXIT.ok), EXIT.blocked);
  assert.equal(await coded(EXIT.blocked, EXIT.failed, EXIT.ok), EXIT.failed);
  assert.equal(await coded(EXIT.locked, EXIT.ok), EXIT.ok);
  assert.equal(await coded(EXIT.locked), EXIT.locked);
});

test('a failed run is reported and the next one starts, but an invalid inventory ends the loop', async () => {
  const failed = await play([
    [0, new LockedError('another run holds the lock')],
    [0, new FailedError('the disk is full')],
    [0, EXIT.ok],
  ]);
  assert.deepEqual([failed.at.length, failed.code], [6, EXIT.failed]);
  assert.deepEqual(failed.failures, ['another run holds the lock', 'the disk is full']);
  await assert.rejects(play([[0, new InputError('home.yaml:3:1: no')]]), /home\.yaml/);
  await assert.rejects(play([[0, new TypeError('a bug')]]), /a bug/);
});

test('SIGTERM ends the loop at once, with the exit code between runs and with an error during a run', async () => {
  const between = await play([[1000, EXIT.unhealthy]], 15_000);
  assert.deepEqual([between.at, between.code, between.tookMs], [[0, 10], EXIT.unhealthy, 15_000]);
  await assert.rejects(play([[5000, EXIT.ok]], 12_000), /SIGTERM/);
});

test('the service leaves no gap of 20 s, whichever stage of whichever run is slow', async () => {
  for (const usualMs of [100, 4000, 9000, 14_000, 31_000])
    for (const [actMs, restMs] of [
      [0, 0],
      [12_000, 0],
      [113_000, 0],
      [0, 12_000],
      [0, 113_000],
      [20_000, 20_000],
    ] as const)
      for (let slow = 0; slow < 6; slow += 1) {
        const clock = new VirtualClock();
        const begun = clock.now();
        const polls: number[] = [];
        let [runs, acting] = [0, 0];
        const interimPoll = async (signal: AbortSignal): Promise<void> => {
          polls.push(clock.now() - begun);
          await clock.sleep(usualMs, signal);
        };
        const deps = { clock, signal: new AbortController().signal, failed: assert.ifError, interimPoll };
        const done = repeatWithoutGaps(PACE, deps, async (seriesRun) => {
          const isSlow = runs++ === slow;
          polls.push(clock.now() - begun);
          assert.equal(++acting, 1);
          await clock.sleep(usualMs + (isSlow ? actMs : 0));
          acting -= 1;
          seriesRun.markActed();
          await clock.sleep(isSlow ? restMs : 0);
          return { code: EXIT.ok, soonMs: slow % 2 === 0 ? 5000 : undefined };
        });
        await clock.run(done);
        const tookMs = clock.now() - begun;
        // The timer starts the next command.
        polls.push(Math.max(tookMs, 60_000));
        const gaps = polls.slice(1).map((at, n) => at - (polls[n] ?? 0));
        assert.ok(Math.max(...gaps) <= 18_000 && tookMs < 720_000, polls.join(' '));
        if (usualMs + actMs + restMs <= 4000) assert.ok(tookMs < 60_000, polls.join(' '));
      }
});

test('under cron, a slow run leaves no gap of more than 20 s, and no poll starts after the deadline', async () => {
  for (const slowMs of [6000, 12_000, 22_000, 31_000, 113_000])
    for (let slow = 0; slow < 6; slow += 1) {
      const clock = new VirtualClock();
      const begun = clock.now();
      const polls: number[] = [];
      const interimPoll = async (): Promise<void> => void polls.push(clock.now() - begun);
      const deps = { clock, signal: new AbortController().signal, failed: assert.ifError, interimPoll };
      const done = repeatRuns(PACE, deps, async () => {
        polls.push(clock.now() - begun);
        await clock.sleep(polls.length > slow ? slowMs : 100);
        return { code: EXIT.ok };
      });
      await clock.run(done);
      const gaps = polls.map((at, n) => (polls[n + 1] ?? 60_000) - at);
      assert.ok(Math.max(...gaps) <= 20_000 && Math.max(...polls) <= PACE.forMs, polls.join(' '));
    }
});

test('the service acts on a confirmation that follows the last poll of its minute', async () => {
  for (const [confirmedMs, seventhRunMs, tookMs] of [
    [56_000, 56_000, 110_000],
    [Infinity, undefined, 57_000],
  ] as const) {
    const clock = new VirtualClock();
    const begun = clock.now();
    const runs: number[] = [];
    const hasNews = (): boolean => clock.now() - begun >= confirmedMs;
    const interimPoll = (): never => assert.fail('no run is slow');
    const deps = { clock, signal: new AbortController().signal, failed: assert.ifError, interimPoll };
    const done = repeatWithoutGaps(PACE, deps, async () => {
      runs.push(clock.now() - begun);
      if (!hasNews()) return { code: EXIT.blocked, hasNews };
      if (runs.length === 7) await clock.sleep(5000);
      return { code: EXIT.ok };
    });
    await clock.run(done);
    assert.deepEqual([runs[6], clock.now() - begun], [seventhRunMs, tookMs]);
  }
});

test('without --every the interval comes from the inventory', () => {
  const wished = (...intervals: number[]) =>
    scheduleFromIntervals('55s', {
      guests: Object.fromEntries(intervals.map((intervalMs, n) => [n, containerOf({ intervalMs })])),
    });
  assert.deepEqual(wished(60_000, 10_000), PACE);
  assert.equal(wished(60_000), null);
  assert.equal(wished(), null);
});

test('validates --for and --every together', () => {
  assert.equal(parseSchedule({}), null);
  assert.deepEqual(parseSchedule({ for: '55s', every: '10s' }), PACE);
  for (const [flags, says] of [
    [{ every: '10s' }, /--for and --every must be used together/],
    [{ for: '10s', every: '55s' }, /longer than/],
    [{ for: '55s', every: '1ms' }, /less than a second/],
    [{ for: '60d', every: '30d' }, /longer than an hour/],
    [{ for: '55', every: '10s' }, /--for 55 is not a duration/],
  ] as const)
    assert.throws(() => parseSchedule(flags), says);
});

test('a run is overtaken once a later one has acted, and not before', async () => {
  const series = new Series({
    clock: new VirtualClock(),
    signal: new AbortController().signal,
    failed: assert.fail,
  });
  const turns: SeriesRun[] = [];
  const startAndAct = (): Promise<IterationResult> =>
    series.start((seriesRun) => {
      turns.push(seriesRun);
      assert.ok(!turns.some(({ isOvertaken }) => isOvertaken()));
      seriesRun.markActed();
      return Promise.resolve({ code: EXIT.ok });
    });
  await Promise.all([startAndAct(), startAndAct()]);
  assert.equal(await series.end(), EXIT.ok);
  assert.deepEqual(
    turns.map(({ overlaps, isOvertaken }) => [overlaps, isOvertaken()]),
    [
      [false, true],
      [true, false],
    ],
  );
});
