/** Repeats runs within a minute, more often than cron can: `--for 55s --every 10s`. */

import type { Inventory } from '../../model/inventory/inventory.ts';
import type { Clock } from '../../util/clock.ts';
import {
  EXIT,
  InputError,
  rethrowUnlessExpected,
  type ExitCode,
  type ProxwardenError,
} from '../../util/errors.ts';
import { HOUR_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import { parseDurationFlag } from '../arguments/end-time.ts';

const MAX_DURATION_MS = HOUR_MS;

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

export interface IterationResult {
  readonly code: ExitCode;
  /** No other run may follow. */
  readonly last: boolean;
  /** The delay (ms) after which another run can count new failures; undefined: keep to the schedule. */
  readonly soonMs?: number | undefined;
}

/**
 * Repeats `run` at a fixed interval, and starts no run that would end too late, judging by the longest so far. Most
 * errors go to `failed`, and the series continues; usage errors, an invalid inventory and bugs end it. So does the
 * signal: between runs with the code so far, during a run with that run's error. Returns the most severe exit code.
 */
export async function repeatRuns(
  { forMs, everyMs }: RepeatSchedule,
  { clock, signal, failed }: { clock: Clock; signal: AbortSignal; failed: (error: ProxwardenError) => void },
  run: () => Promise<IterationResult>,
): Promise<ExitCode> {
  const startedAt = clock.now();
  const codes: ExitCode[] = [];
  let longest = 0;
  for (;;) {
    const at = clock.now();
    const {
      code,
      last,
      soonMs = Infinity,
    } = await run().catch((error: unknown): IterationResult => {
      rethrowUnlessExpected(error, signal);
      if (error.exitCode === EXIT.usage) throw error;
      failed(error);
      return { code: error.exitCode, last: false };
    });
    codes.push(code);
    const now = clock.now();
    longest = Math.max(longest, now - at);
    // Runs start at fixed intervals after the first. A run that overruns its interval skips the missed ticks.
    const nextTick = startedAt + (Math.floor((now - startedAt) / everyMs) + 1) * everyMs;
    const next = soonMs < everyMs ? now + soonMs : nextTick;
    // If the clock is set back, this must still end in time.
    if (last || now < at || next + longest > startedAt + forMs) break;
    try {
      await waitingFor('the next run', clock.sleep(next - now, signal));
    } catch (error) {
      if (!signal.aborted) throw error;
      break;
    }
    // The clock was set back meanwhile.
    if (clock.now() < now) break;
  }
  return mostSevereCode(codes);
}

/** Most severe first. `locked` comes last, because it says nothing about the guests. */
const EXIT_CODE_PRIORITY: readonly ExitCode[] = [
  EXIT.failed,
  EXIT.usage,
  EXIT.blocked,
  EXIT.inconclusive,
  EXIT.unhealthy,
  EXIT.ok,
  EXIT.locked,
];

function mostSevereCode(codes: readonly ExitCode[]): ExitCode {
  return EXIT_CODE_PRIORITY.find((code) => codes.includes(code)) ?? EXIT.failed;
}
