/**
 * Encodes a guest's hourly statistics for one day (UTC) as a short string. `9:60/58/184.3 10:…` means that in hour 9,
 * 60 runs observed the guest, 58 found it healthy, and their latencies total 184.3 ms. A string is used because every
 * run reads and validates the whole day's file, whose size would otherwise double. Pure.
 */
const HOUR = /^(\d{1,2}):(\d+)\/(\d+)\/(\d+(?:\.\d+)?)$/;

export interface Hour {
  /** 0 to 23. */
  readonly hour: number;
  readonly runs: number;
  readonly healthy: number;
  /** The total latency of all healthy runs, in milliseconds. */
  readonly latencyMs: number;
}

/** Parses such a string; malformed parts are skipped. */
export function hoursOf(text: string): Hour[] {
  return text.split(' ').flatMap((part) => {
    const [, hour, runs, healthy, latencyMs] = HOUR.exec(part)?.map(Number) ?? [];
    return hour === undefined || runs === undefined || healthy === undefined || latencyMs === undefined
      ? []
      : [{ hour, runs, healthy, latencyMs }];
  });
}

/** Returns the text with one more run, at `at` (epoch ms). `latencyMs`: null when it is not known. */
export function withRun(text: string, at: number, healthy: boolean, latencyMs: number | null): string {
  const hour = new Date(at).getUTCHours();
  const hours = hoursOf(text);
  const known = hours.find((candidate) => candidate.hour === hour) ?? {
    hour,
    runs: 0,
    healthy: 0,
    latencyMs: 0,
  };
  const now: Hour = {
    hour,
    runs: known.runs + 1,
    healthy: known.healthy + (healthy ? 1 : 0),
    latencyMs: known.latencyMs + (latencyMs ?? 0),
  };
  return [...hours.filter((candidate) => candidate !== known), now]
    .map((bucket) => `${bucket.hour}:${bucket.runs}/${bucket.healthy}/${Number(bucket.latencyMs.toFixed(1))}`)
    .join(' ');
}
