/**
 * Measures how often runs actually occur, and how long a count stays valid without one. The inventory's `interval` is
 * only a target: cron runs at most once a minute, and GitHub's schedule is late. Pure; times are epoch milliseconds.
 */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { formatDuration } from '../../util/units.ts';

/** After more than this many intervals without a counted run, failures no longer count as consecutive. */
const GAP_INTERVALS = 3;
/** Cron runs every minute at most, so no `interval` makes a count shorter-lived than that. */
const MIN_POLL_GAP_MS = 60_000;
/** Between less frequent runs anything may happen: a service may have recovered and failed again. */
const MAX_POLL_GAP_MS = 600_000;
/** The number of recorded runs: enough to detect a pattern when several timers are involved. */
const HISTORY_LENGTH = 9;

type PollSettings = Pick<ProtectedGuest, 'intervalMs' | 'failureThreshold'>;

/** The times of the latest runs, including this one. Future times (the clock was set back) are dropped. */
export function appendRunTime(runs: readonly number[], now: number): number[] {
  return [...runs.filter((at) => at <= now), now].slice(-HISTORY_LENGTH);
}

/**
 * How long (ms) a count stays valid without another: three intervals, configured or measured, whichever is longer. A
 * single long gap (a sleeping laptop) is no pattern, so the second longest gap decides.
 */
export function countLifetimeMs(
  { intervalMs }: Pick<ProtectedGuest, 'intervalMs'>,
  runs: readonly number[],
): number {
  return (
    GAP_INTERVALS *
    Math.max(intervalMs, MIN_POLL_GAP_MS, Math.min(measuredIntervalMs(runs) ?? 0, MAX_POLL_GAP_MS))
  );
}

/** The time (ms) between runs, ignoring the longest gap; null: there were not enough runs. */
export function measuredIntervalMs(runs: readonly number[]): number | null {
  return gaps(runs).toSorted((a, b) => b - a)[1] ?? null;
}

/** The time (ms) between two polls of a guest: its `interval`, unless ProxWarden runs less often. */
export function pollIntervalMs(
  { intervalMs }: Pick<ProtectedGuest, 'intervalMs'>,
  { everyMs, recentRuns }: Pick<State, 'everyMs' | 'recentRuns'>,
): number {
  return Math.max(intervalMs, everyMs ?? measuredIntervalMs(recentRuns) ?? 0);
}

/** Warns that a failure is detected later than `interval` suggests if runs occur every `everyMs`; null: it is not. */
export function slowPollingWarning(
  {
    name,
    intervalMs,
    failureThreshold,
    nodeGraceMs,
  }: Pick<ProtectedGuest, 'name' | 'intervalMs' | 'failureThreshold' | 'nodeGraceMs'>,
  everyMs: number | null,
): string | null {
  // Runs are a few seconds early or late.
  if (everyMs === null || everyMs <= 2 * intervalMs) return null;
  const [wished, real] = [intervalMs, everyMs].map((ms) =>
    formatDuration(Math.max(failureThreshold * ms, nodeGraceMs)),
  );
  return `${name} has \`interval: ${formatDuration(intervalMs).replace(' ', '')}\`, but ProxWarden runs only every ${formatDuration(everyMs)}, so a failure is detected after ${real} instead of ${wished}`;
}

/** Why the guest's failure count can never reach its threshold, and what to do; null: it can. */
export function rarePollingProblem(guest: PollSettings, runs: readonly number[]): string | null {
  const last = gaps(runs).slice(-2);
  const lifetimeMs = countLifetimeMs(guest, runs);
  if (guest.failureThreshold < 2 || last.length < 2 || last.some((gap) => gap <= lifetimeMs)) return null;
  return `single polls start no failover because check-and-failover runs only every ${formatDuration(Math.min(...last))}, and the ${guest.failureThreshold} required failures must be at most ${formatDuration(lifetimeMs)} apart; schedule it every minute (${textOf(proxwarden('install'))})`;
}

function gaps(runs: readonly number[]): number[] {
  return runs.slice(1).map((at, index) => at - (runs[index] ?? at));
}
