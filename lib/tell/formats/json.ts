/** Writes JSON for programs. Times are milliseconds since the epoch, each with a readable form beside it. Pure. */

/** Names of fields with a time: `at`, `until`, `endedAt`, `stoppedSince`. */
const MOMENT = /^(?:at|since|until)$|(?:At|Since|Until)$/;
/** The last time that a date can have. */
const LATEST_MS = 8.64e15;

/** The value as JSON; each time `at` in it gets an `atIso` in ISO 8601. `indent` 0: all on one line. */
export function toJson(value: unknown, indent = 2): string {
  return JSON.stringify(value, (_, one: unknown) => withDates(one), indent);
}

function withDates(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, one]: [string, unknown]) =>
      MOMENT.test(key) && typeof one === 'number' && Math.abs(one) <= LATEST_MS
        ? [
            [key, one],
            [`${key}Iso`, new Date(one).toISOString()],
          ]
        : [[key, one]],
    ),
  );
}
