/**
 * Stores latencies as a compact histogram: runs are counted in buckets, each 10% wider than the previous one. Any
 * percentile is therefore accurate to 10%, and several days can be summed. Pure.
 */

const GROWTH = 1.1;
/** Shorter latencies, in milliseconds, share a bucket. */
const LEAST_MS = 0.1;

/** The number of runs by bucket. */
export type Latencies = Readonly<Record<string, number>>;

/** The bucket of a latency in milliseconds. */
export function bucketOf(ms: number): string {
  return String(Math.max(Math.ceil(Math.log(Math.max(ms, LEAST_MS) / LEAST_MS) / Math.log(GROWTH)), 0));
}

/** Adds up the counts. */
export function sumOf(many: readonly Latencies[]): Latencies {
  const sum: Record<string, number> = {};
  for (const sample of many)
    for (const [bucket, count] of Object.entries(sample)) sum[bucket] = (sum[bucket] ?? 0) + count;
  return sum;
}

/** The latency in milliseconds that a share (0 to 1) of the runs did not exceed; null: there are none. */
export function percentile(latencies: Latencies, share: number): number | null {
  const buckets = Object.entries(latencies)
    .map(([bucket, count]) => [Number(bucket), count] as const)
    .toSorted(([a], [b]) => a - b);
  const total = buckets.reduce((sum, [, count]) => sum + count, 0);
  let before = 0;
  for (const [bucket, count] of buckets) {
    before += count;
    // The middle of the bucket, which is off by at most 5%.
    if (before >= share * total) return LEAST_MS * GROWTH ** (bucket - 0.5);
  }
  return null;
}
