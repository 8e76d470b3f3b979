/**
 * Replaces Node's `assert` for yargs in the bundle. Loading the original adds a tenth to Node's bare startup time,
 * because it detects the terminal's color support.
 */

/** Throws an Error with `message` unless both are the same. */
export function strictEqual(actual: unknown, expected: unknown, message?: string): void {
  if (!Object.is(actual, expected)) throw new Error(message ?? 'not the same');
}

/** Throws an Error with `message` when both are the same. */
export function notStrictEqual(actual: unknown, expected: unknown, message?: string): void {
  if (Object.is(actual, expected)) throw new Error(message ?? 'the same');
}
