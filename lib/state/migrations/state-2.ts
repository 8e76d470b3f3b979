/** Converts the state from format 2 (0.12.0) to 3. */

import { fieldsOf } from './json.ts';

export function stateFrom2(stored: unknown): unknown {
  return { ...fieldsOf(stored), version: 3 };
}
