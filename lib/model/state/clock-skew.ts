/**
 * Several ProxWarden hosts may share a state, so a time in it may be ahead of this host's clock by their clock skew. A
 * time that is further ahead was written before a clock was set back.
 */
export const MAX_CLOCK_SKEW_MS = 5_000;

/** Whether a stored time is later than `time`. One in the future only shows that the clock was set back. */
export function isLater(stored: number | null | undefined, time: number, now: number): boolean {
  return stored != null && stored > time && stored <= now + MAX_CLOCK_SKEW_MS;
}

/** A time that is less far ahead passes before it matters, so it is left as it is. */
const SET_BACK_MS = 60_000;

/** Whether a stored time is so far in the future that it must be corrected. */
export function isSetBack(stored: number | undefined, now: number): boolean {
  return stored !== undefined && stored > now + SET_BACK_MS;
}

export interface StoredTime {
  readonly at: number;
  set(at: number): void;
}

/** The times that the records have under these keys. */
export function timesIn<Key extends string>(
  records: readonly ({ [key in NoInfer<Key>]?: number | null | undefined } | null | undefined)[],
  ...keys: Key[]
): StoredTime[] {
  return records.flatMap((record) =>
    keys.flatMap((key): StoredTime[] => {
      const at = record?.[key];
      return record == null || at == null ? [] : [{ at, set: (time) => void (record[key] = time) }];
    }),
  );
}

/** Moves the times from a second before `limit` on into that second. They keep their order. */
export function moveBefore(times: readonly StoredTime[], limit: number): void {
  const from = limit - 1000;
  const later = times.filter(({ at }) => at >= from);
  const order = [...new Set(later.map(({ at }) => at))].toSorted((a, b) => a - b);
  for (const time of later) time.set(Math.min(from + order.indexOf(time.at), limit - 1));
}
