/**
 * Copies that an operation abandoned and could not delete. The state records them, since their notes may be missing or
 * unreadable.
 */

import * as z from 'zod';
import { Copy } from '../decision.ts';

export const AbandonedCopy = Copy.extend({
  /** The copy is known to be that operation's own, and its start was never requested. */
  unstarted: z.literal(true).optional(),
  /**
   * The node's task list does not prove that these are untouched remains of that restore, so only an operator deletes
   * them.
   */
  unproven: z.literal(true).optional(),
});
export type AbandonedCopy = z.infer<typeof AbandonedCopy>;

export interface Attempts {
  /** A guest's abandoned copies, oldest first. */
  attempts: AbandonedCopy[];
}

export function attemptsOf(record: Attempts | undefined): readonly AbandonedCopy[] {
  return record?.attempts ?? [];
}
