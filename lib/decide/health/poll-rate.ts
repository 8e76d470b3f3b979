/**
 * Measures how often runs really come, and for how long a count survives without one. An inventory's `interval` is a
 * wish: cron runs once a minute at most, and GitHub's schedule is late. Pure; times are epoch milliseconds.
 */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { formatDuration } from '../../util/units.ts';

/** After more than this many intervals without a counted run, failures no longer count as consecutive. */
const GAP_INTERVALS = 3;
/** Cron runs every minute at most, so no `interval` makes a count shorter-lived than that. */
const MIN_POLL_GAP_MS = 60_000;
/** Between rarer runs anything may happen: a service may have been well, and failed again. */
const MAX_POLL_GAP_MS = 600_000;
/** The number of runs that are remembered: enough to see a rhythm when several timers take part. */
const HISTORY_LENGTH = 9;

type PollSettings = Pick<ProtectedGuest, 'intervalMs' | 'failureThreshold'>;

/** The times of the latest runs, this one included. A clock that was set back begins anew. */
export function appendRunTime(runs: readonly number[], now: number): number[] {
  return [...runs.filter((at) => at <= now), now].slice(-HISTORY_LENGTH);
}

/**
 * For how long, in milliseconds, a count survives without another: three intervals, or three of the distances at which
 * runs come if those are longer. One long pause is no rhythm (a laptop that slept), so the second longest decides.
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

/** The time (ms) between runs, without a single longer pause; null: there were not enough runs. */
export function measuredIntervalMs(runs: readonly number[]): number | null {
  return gaps(runs).toSorted((a, b) => b - a)[1] ?? null;
}

/** How much later a death is noticed than `interval` promises, if runs come every `everyMs`; null: it isn't. */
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
  return `${name} has \`interval: ${formatDuration(intervalMs).replace(' ', '')}\`, and a run comes every ${formatDuration(everyMs)}: its death is noticed after ${real}, not ${wished}`;
}

/** Why no count of that container can reach its threshold, and what to do; null: it can. */
export function rarePollingProblem(guest: PollSettings, runs: readonly number[]): string | null {
  const last = gaps(runs).slice(-2);
  const lifetimeMs = countLifetimeMs(guest, runs);
  if (guest.failureThreshold < 2 || last.length < 2 || last.some((gap) => gap <= lifetimeMs)) return null;
  return `check-and-failover runs every ${formatDuration(Math.min(...last))}, and failures further apart than ${formatDuration(lifetimeMs)} are not counted together: ${guest.failureThreshold} in a row are never reached, and nothing is failed over; let it run every minute (\`proxwarden install\`)`;
}

function gaps(runs: readonly number[]): number[] {
  return runs.slice(1).map((at, index) => at - (runs[index] ?? at));
}
