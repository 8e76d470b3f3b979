/** Converts the state from format 2 (0.12.0) to 3. */

import { withSteps } from './advice.ts';
import { fieldsOf, mapValues, type Fields } from './json.ts';

export function stateFrom2(stored: unknown): unknown {
  const state = fieldsOf(stored);
  const { needs, containers, ahead } = state;
  const { found } = fieldsOf(ahead);
  return {
    ...state,
    version: 3,
    ...(needs === undefined ? {} : { needs: mapValues(fieldsOf(needs), withSteps) }),
    ...(containers === undefined ? {} : { containers: mapValues(fieldsOf(containers), withBareError) }),
    ...(Array.isArray(found)
      ? { ahead: { ...fieldsOf(ahead), found: found.map((warning) => withoutStep(warning, 'text')) } }
      : {}),
  };
}

function withBareError(guest: unknown): unknown {
  const { error } = fieldsOf(guest);
  return error == null ? guest : { ...fieldsOf(guest), error: withoutStep(error, 'reason') };
}

/** A reason ended with its step. */
function withoutStep(stored: unknown, field: string): Fields {
  const fields = fieldsOf(stored);
  const { [field]: text, next } = fields;
  if (typeof text !== 'string' || typeof next !== 'string') return fields;
  if (next.endsWith(text)) return { ...fields, [field]: '' };
  return text.endsWith(next)
    ? { ...fields, [field]: text.slice(0, -next.length).replace(/(;| →) $/, '') }
    : fields;
}
