/** Calculates the progress of a step, as a percentage and in words. Pure. */

import { formatDuration, formatSize } from '../../util/units.ts';

export interface Progress {
  /** Null if the step's duration is unknown. Below 100 until the step has ended. */
  readonly percent: number | null;
  readonly remainingMs: number | null;
  /** The progress is estimated by the time that earlier steps took, since the task itself reports none. */
  readonly estimated: boolean;
  readonly text: string;
}

/** `percent`, `bytes`: as the task reports them. `expectedMs`: how long earlier tasks took. Each is null if unknown. */
export function progressOf(given: {
  readonly elapsedMs: number;
  readonly expectedMs: number | null;
  readonly percent?: number | null;
  readonly bytes?: number | null;
  /** The task's current activity, or why its status is unavailable. */
  readonly doing?: string | null;
  /** The task has not started, so the elapsed time does not indicate progress. */
  readonly waiting?: boolean;
}): Progress {
  const { elapsedMs, percent: reportedPercent = null, bytes = null, doing = null, waiting = false } = given;
  const expectedMs = waiting ? null : given.expectedMs;
  const parts = [
    formatDuration(elapsedMs),
    ...(doing === null ? [] : [doing]),
    ...(bytes === null ? [] : [`${formatSize(bytes)} read${rateOf(bytes, elapsedMs)}`]),
  ];
  if (reportedPercent !== null) {
    const remainingMs = reportedPercent > 0 ? (elapsedMs / reportedPercent) * (100 - reportedPercent) : null;
    return {
      percent: Math.min(reportedPercent, 99),
      remainingMs,
      estimated: false,
      text: [...parts, ...(remainingMs === null ? [] : [`about ${formatDuration(remainingMs)} left`])].join(
        ', ',
      ),
    };
  }
  if (expectedMs === null)
    return { percent: null, remainingMs: null, estimated: false, text: parts.join(', ') };
  const remainingMs = expectedMs - elapsedMs;
  const rest =
    remainingMs > 0
      ? `about ${formatDuration(remainingMs)} left (estimated)`
      : `longer than the estimated ${formatDuration(expectedMs)}`;
  return {
    percent: Math.min(Math.floor((elapsedMs / expectedMs) * 100), 99),
    remainingMs: Math.max(remainingMs, 0),
    estimated: true,
    text: [...parts, rest].join(', '),
  };
}

/** The average speed, ` at 62 MiB/s`; empty in the first second. */
function rateOf(bytes: number, elapsedMs: number): string {
  return elapsedMs < 1000 ? '' : ` at ${formatSize(bytes / (elapsedMs / 1000))}/s`;
}
