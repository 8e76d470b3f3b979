/** Formats JSON output. Times are epoch ms, each with an ISO 8601 field beside it. Pure. */

/** Names of fields with a time: `at`, `until`, `endedAt`, `stoppedSince`. */
const MOMENT = /^(?:at|since|until)$|(?:At|Since|Until)$/;
/** The largest time that a `Date` can represent. */
const LATEST_MS = 8.64e15;

/** The value as JSON; each time `at` in it gets an `atIso` in ISO 8601. `indent` 0: all on one line. */
export function toJson(value: unknown, indent = 2): string {
  return JSON.stringify(value, (_, item: unknown) => withDates(item), indent);
}

function withDates(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]: [string, unknown]) =>
      MOMENT.test(key) && typeof item === 'number' && Math.abs(item) <= LATEST_MS
        ? [
            [key, item],
            [`${key}Iso`, new Date(item).toISOString()],
          ]
        : [[key, item]],
    ),
  );
}
