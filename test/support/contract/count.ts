/** The coverage of the contract tests: each test reports it, and `npm test` prints it again at the end. */

import { appendFileSync } from 'node:fs';
import type { TestContext } from 'node:test';

/** `line`: `Client: parsed 588 recorded replies`. */
export function count(t: TestContext, line: string): void {
  t.diagnostic(line);
  const file = process.env['PROXWARDEN_COUNTS'];
  if (file !== undefined) appendFileSync(file, `${line}\n`);
}
