/** Converts a journal from format 3 (0.12.0) to 4. */

import { withSteps } from './advice.ts';
import { fieldsOf } from './json.ts';

export function journalFrom3(stored: unknown): unknown {
  const journal = fieldsOf(stored);
  const { deferred } = journal;
  return { ...journal, version: 4, ...(deferred === undefined ? {} : { deferred: withSteps(deferred) }) };
}
