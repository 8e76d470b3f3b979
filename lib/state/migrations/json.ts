/**
 * This directory converts what earlier releases have stored, one way and at each read. A migration sees plain JSON and
 * imports no model, so it never changes once it is released. The present schema validates its result.
 */

export type Fields = Record<string, unknown>;

/** The fields of an object; none for any other value. */
export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' ? { ...value } : {};
}

export function mapValues<T, U>(
  table: Record<string, T>,
  map: (value: T, key: string) => U,
): Record<string, U> {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [key, map(value, key)]));
}

export function filterKeys<T>(
  table: Record<string, T>,
  isWanted: (key: string) => boolean,
): Record<string, T> {
  return Object.fromEntries(Object.entries(table).filter(([key]) => isWanted(key)));
}
