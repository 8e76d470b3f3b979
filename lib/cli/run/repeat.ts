/**
 * Repeats runs within a minute, more often than cron can: `--for 55s --every 10s`.
 *
 * The service's runs may overlap, but only one at a time decides and acts (`series.ts`). Beside
 * slow housekeeping, the next run starts and skips the task in progress. Beside a slow observation, an interim poll
 * counts failures and reads no backups. Under cron, runs do not overlap within a process, and interim polls fill the
 * gaps.
 */

import type { Inventory } from '../../model/inventory/inventory.ts';
import type { Clock } from '../../util/clock.ts';
import { InputError, type ExitCode } from '../../util/errors.ts';
import { HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import { parseDurationFlag } from '../arguments/end-time.ts';
import { Series, type IterationResult, type SeriesDeps, type SeriesRun } from './series.ts';

const MAX_DURATION_MS = HOUR_MS;
/** After this many intervals, the next poll starts although a run has not ended. */
const PATIENCE = 1.5;
/** The limit, in intervals, for the polls that fill a gap: an interim poll, and the next command's first. */
const MAX_GAP = 1.7;
/** What `--for 55s` leaves of its minute. */
const SLACK_MS = 5_000;
/** The scheduler's period began before this process had loaded, which takes this long on a busy node. */
const STARTUP_MS = 3_000;
/** Well within the unit's TimeoutStartSec. */
const MAX_OVERTIME_MS = 10 * MINUTE_MS;
const NEWS_EVERY_MS = 500;

export interface RepeatSchedule {
  readonly forMs: number;
  readonly everyMs: number;
}

/** The schedule in the flags; null for a single run. Throws InputError for a lone flag or an invalid value. */
export function parseSchedule(flags: {
  readonly for?: string | undefined;
  readonly every?: string | undefined;
}): RepeatSchedule | null {
  if (flags.for === undefined && flags.every === undefined) return null;
  if (flags.for === undefined || flags.every === undefined)
    throw new InputError('--for and --every must be used together, as in --for 55s --every 10s');
  const schedule = {
    forMs: parseDurationFlag('--for', flags.for),
    everyMs: parseDurationFlag('--every', flags.every),
  };
  if (schedule.everyMs < 1000) throw new InputError(`--every ${flags.every} is less than a second`);
  if (schedule.everyMs > schedule.forMs)
    throw new InputError(`--every ${flags.every} is longer than --for ${flags.for}`);
  if (schedule.forMs > MAX_DURATION_MS)
    throw new InputError(
      `--for ${flags.for} is longer than an hour; use cron or a timer to repeat the command`,
    );
  return schedule;
}

/**
 * A schedule at the shortest guest interval, lasting `forFlag` (`55s`); null if one run is enough. Throws InputError.
 */
export function scheduleFromIntervals(
  forFlag: string,
  { guests }: Pick<Inventory, 'guests'>,
): RepeatSchedule | null {
  const forMs = parseDurationFlag('--for', forFlag);
  const watched = Object.values(guests).filter(({ mode }) => mode !== 'off');
  const everyMs = Math.min(...watched.map(({ intervalMs }) => intervalMs));
  return everyMs > forMs ? null : parseSchedule({ for: forFlag, every: `${everyMs}ms` });
}

/**
 * Repeats `run` at a fixed interval, and starts no run that would end too late, judging by the longest so far. The
 * signal ends the series: between runs with the code so far, during a run with that run's error.
 *
 * With `interimPoll`, slow runs leave no gap of more than two intervals until cron starts the next command.
 */
export async function repeatRuns(
  { forMs, everyMs }: RepeatSchedule,
  deps: SeriesDeps,
  run: (seriesRun: SeriesRun) => Promise<IterationResult>,
): Promise<ExitCode> {
  const { clock } = deps;
  const series = new Series(deps);
  const startedAt = clock.now();
  const patienceMs = PATIENCE * everyMs;
  const leavesGap = (polledAt: number): boolean =>
    deps.interimPoll !== undefined && startedAt + periodOf(forMs, everyMs) - polledAt > 2 * everyMs;
  for (let longest = 0; ;) {
    const at = clock.now();
    const running = series.start(run);
    let polledAt = at;
    while (leavesGap(polledAt) && (await within(clock, patienceMs, running)) === null && !series.mustEnd()) {
      polledAt += patienceMs;
      series.pollInterim();
    }
    const result = await running;
    const now = clock.now();
    longest = Math.max(longest, now - at);
    const latest = leavesGap(polledAt) ? Math.min(polledAt + 2 * everyMs, startedAt + forMs) : Infinity;
    const next = Math.min(nextStart(result, { startedAt, everyMs, now }), latest);
    const endsAt = leavesGap(polledAt) ? now : next + longest;
    // If the clock is set back, this must still end in time.
    if (series.mustEnd() || now < at || endsAt > startedAt + forMs) break;
    if (!(await waitForNext(next, result, deps))) break;
  }
  return series.end();
}

/**
 * Like `repeatRuns`, for a scheduler that starts no second process beside this one, so that a slow run must not delay
 * the next poll. Once a run has acted, the next one starts beside it. Until then, `interimPoll` fills the gap. A command
 * that is still running when its successor is due takes over that period too, because the scheduler may skip it.
 */
export async function repeatWithoutGaps(
  { forMs, everyMs }: RepeatSchedule,
  deps: Required<SeriesDeps>,
  run: (seriesRun: SeriesRun) => Promise<IterationResult>,
): Promise<ExitCode> {
  const { clock } = deps;
  const series = new Series(deps);
  const startedAt = clock.now();
  const [patienceMs, periodMs] = [PATIENCE * everyMs, periodOf(forMs, everyMs)];
  let idleMs = 0;
  while (!series.mustEnd()) {
    let polledAt = clock.now();
    const running = series.start(run);
    // A run that hangs records nothing, so the gap counts from the end of the previous one.
    let result = await within(clock, Math.min(patienceMs, MAX_GAP * everyMs - idleMs), running);
    while (result === null && !series.hasActed() && !series.mustEnd()) {
      polledAt = clock.now();
      series.pollInterim();
      result = await within(clock, patienceMs, running);
    }
    const now = clock.now();
    if (series.mustEnd() || now < polledAt || now > startedAt + forMs + MAX_OVERTIME_MS) break;
    const next = Math.min(nextStart(result, { startedAt, everyMs, now }), polledAt + patienceMs);
    const successorAt = nextTick(startedAt, periodMs, now);
    const wouldOverrun = next + (now - polledAt) + everyMs / 10 >= successorAt;
    const isLast = wouldOverrun && !series.isBusy() && successorAt - polledAt <= MAX_GAP * everyMs;
    const endAt = successorAt - STARTUP_MS;
    if (!(await (isLast ? waitForNews(endAt, result, deps) : waitForNext(next, result, deps)))) break;
    idleMs = clock.now() - now;
  }
  return series.end();
}

/** The time between two commands of the scheduler. */
function periodOf(forMs: number, everyMs: number): number {
  return forMs + Math.min(SLACK_MS, everyMs / 2);
}

/** Runs start at fixed intervals after the first. A run that overruns its interval skips the missed ticks. */
function nextStart(
  result: IterationResult | null,
  { startedAt, everyMs, now }: Readonly<Record<'startedAt' | 'everyMs' | 'now', number>>,
): number {
  const soonMs = result?.hasNews?.() === true ? 0 : (result?.soonMs ?? Infinity);
  return soonMs < everyMs ? now + soonMs : nextTick(startedAt, everyMs, now);
}

function nextTick(first: number, everyMs: number, now: number): number {
  return first + (Math.floor((now - first) / everyMs) + 1) * everyMs;
}

/** Null: `work` is still in progress. */
async function within<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T | null> {
  const timer = new AbortController();
  try {
    return await Promise.race([work, clock.sleep(ms, timer.signal).then(() => null)]);
  } finally {
    timer.abort();
  }
}

/** Nothing hears a confirmation or a button between two commands, so one that expects either stays until `endAt`. */
async function waitForNews(
  endAt: number,
  result: IterationResult | null,
  deps: SeriesDeps,
): Promise<boolean> {
  return result?.hasNews !== undefined && (await waitForNext(endAt, result, deps)) && result.hasNews();
}

/** Waits until `next`, or for news. False: the signal has aborted, or the clock was set back. */
async function waitForNext(
  next: number,
  result: IterationResult | null,
  { clock, signal }: SeriesDeps,
): Promise<boolean> {
  const since = clock.now();
  const hasNews = (): boolean => result?.hasNews?.() === true;
  const stepMs = result?.hasNews === undefined ? Infinity : NEWS_EVERY_MS;
  const wait = async (): Promise<void> => {
    for (let now = since; now >= since && now < next && !hasNews(); now = clock.now())
      await clock.sleep(Math.min(next - now, stepMs), signal);
  };
  try {
    await waitingFor('the next run', wait());
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return !signal.aborted && clock.now() >= since;
}
