/** Formats JSON output, and adds the fields that are derived from others. Pure. */

import { remediesOf } from '../../model/steps/remedy.ts';
import { hasSteps, textOf } from '../../util/advice.ts';

/** Names of fields with a time: `at`, `until`, `endedAt`, `stoppedSince`. */
const MOMENT = /^(?:at|since|until)$|(?:At|Since|Until)$/;
/** The largest time that a `Date` can represent. */
const LATEST_MS = 8.64e15;
/** The released names of two fields, and the terms of the manual for them. */
const TERMS = new Map([
  ['container', 'guest'],
  ['flip', 'remedy'],
]);

/**
 * The value as JSON. Each time `at` (epoch ms) gets an `atIso` in ISO 8601, each `container` a `guest`, and each `flip`
 * a `remedy`. Advice becomes its text, and the harmful steps of a `next` become `remedies`. `indent` 0: all on one line.
 */
export function toJson(value: unknown, indent = 2): string {
  return JSON.stringify(value, (_, item: unknown) => withDerivedFields(item), indent);
}

function withDerivedFields(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  if (hasSteps(value)) return textOf(value);
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, item]: [string, unknown]) => [
      [key, item],
      ...derivedFields(key, item).filter(([name]) => !Object.hasOwn(value, name)),
    ]),
  );
}

function derivedFields(key: string, item: unknown): (readonly [string, unknown])[] {
  if (MOMENT.test(key) && typeof item === 'number' && Math.abs(item) <= LATEST_MS)
    return [[`${key}Iso`, new Date(item).toISOString()]];
  const harmful =
    key === 'next' && hasSteps(item)
      ? remediesOf(item).filter(({ kind }) => kind !== 'run' && kind !== 'conditional')
      : [];
  if (harmful.length > 0) return [['remedies', harmful]];
  const term = TERMS.get(key);
  // In a record by guest, a key with another value is the name of a guest.
  return term !== undefined && (typeof item === 'string' || item === null || hasSteps(item))
    ? [[term, item]]
    : [];
}
