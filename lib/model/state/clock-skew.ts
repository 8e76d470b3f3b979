/**
 * Several ProxWarden hosts may share a state, so a time in it may be ahead of this host's clock by their clock skew. A
 * time that is further ahead was written before a clock was set back.
 */
export const MAX_CLOCK_SKEW_MS = 5_000;

/** Whether a stored time is later than `time`. One in the future only shows that the clock was set back. */
export function isLater(stored: number | null | undefined, time: number, now: number): boolean {
  return stored != null && stored > time && stored <= now + MAX_CLOCK_SKEW_MS;
}
