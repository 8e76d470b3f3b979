/** Converts the state from format 2 (0.12.0) to 3. */

import * as z from 'zod';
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

const Advised = z.object({
  next: z.string(),
  remedies: z.array(
    z.looseObject({ kind: z.string(), command: z.string().optional(), runOn: z.string().optional() }),
  ),
});

/** The dangerous steps stood beside the text of the advice, and now stand in it. The next poll adds the others. */
function withSteps(need: unknown): unknown {
  const { data } = Advised.safeParse(need);
  if (data === undefined) return need;
  const parts: unknown[] = [];
  let rest = data.next;
  for (const { kind, command, runOn, ...facts } of data.remedies) {
    const step = {
      ...facts,
      harm: kind,
      ...(runOn === undefined ? {} : { runOn: { nodes: [runOn], isShown: false } }),
    };
    const [before, ...after] = command === undefined ? [] : rest.split(`\`${command}\``);
    if (after.length === 0) parts.push({ ...step, byHand: '' });
    else parts.push(before, { ...step, line: command });
    if (after.length > 0) rest = after.join(`\`${command}\``);
  }
  const { remedies: _remedies, ...others } = fieldsOf(need);
  return { ...others, next: { textAndSteps: [...parts, rest] } };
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
