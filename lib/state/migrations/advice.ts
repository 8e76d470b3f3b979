/** Converts advice as 0.12.0 has stored it. */

import * as z from 'zod';
import { fieldsOf } from './json.ts';

const Advised = z.object({
  next: z.string(),
  remedies: z.array(
    z.looseObject({ kind: z.string(), command: z.string().optional(), runOn: z.string().optional() }),
  ),
});

/** The dangerous steps stood beside the text of the advice, and now stand in it. The next poll adds the others. */
export function withSteps(stored: unknown): unknown {
  const { data } = Advised.safeParse(stored);
  if (data === undefined) return stored;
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
  const { remedies: _remedies, ...others } = fieldsOf(stored);
  return { ...others, next: { textAndSteps: [...parts, rest] } };
}
