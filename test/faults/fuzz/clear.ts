/** Checks the messages that a user gets for any error. */

import assert from 'node:assert/strict';
import { textOf } from '../../../lib/util/advice.ts';
import { ProxwardenError } from '../../../lib/util/errors.ts';

/** Characters that may never be printed: they rewrite a terminal, or a reader's view of a line. */
// oxlint-disable-next-line no-control-regex -- control characters are exactly what is looked for
const CONTROL = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]/;

const MISTAKE =
  /^\s+at .+[:(]\d+|this is a bug|^bug: |\[object |Cannot read prop|is not a function|is not iterable|Invalid time/m;

/** Asserts that the output is readable and shows no sign of a bug. */
export function assertReadable(text: string, what: string): void {
  const at = text.search(CONTROL);
  assert.ok(at < 0, `${what} has a control character: ${JSON.stringify(around(text, at))}`);
  const trace = text.search(MISTAKE);
  assert.ok(trace < 0, `${what} shows a bug: ${around(text, trace)}`);
}

function around(text: string, at: number): string {
  return text.slice(Math.max(0, at - 80), at + 80);
}

let seen = 0;

/** How many errors and problems have been found to be clear so far. */
export function clearErrors(): number {
  return seen;
}

/** Asserts that a user can read the message about a broken file. */
export function assertClearProblem(message: string): void {
  assertReadable(message, 'the problem');
  seen += 1;
}

/**
 * Asserts that a user may see the error: it has a class of lib/util/errors.ts and one clear line. `lines`: several lines, as for an
 * inventory.
 */
export function assertClear(
  error: unknown,
  { lines = false }: { readonly lines?: boolean } = {},
): ProxwardenError {
  assert.ok(error instanceof ProxwardenError, error instanceof Error ? (error.stack ?? '') : String(error));
  assert.notEqual(error.message.trim(), '');
  for (const text of [error.message, error.hint ?? '']) {
    assertReadable(textOf(text), 'the message');
    if (!lines) assert.doesNotMatch(textOf(text), /\n/, 'one line');
    for (const line of textOf(text).split('\n'))
      assert.ok(line.length < 2_000, `a line of ${line.length} characters`);
  }
  seen += 1;
  return error;
}
