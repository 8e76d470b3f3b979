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

/** The newest attempt has a separate field, which earlier releases read. */
export interface Attempts {
  attempt: AbandonedCopy | null;
  earlierAttempts?: AbandonedCopy[] | undefined;
}

/** All attempts of a guest, oldest first. */
export function attemptsOf(record: Attempts | undefined): AbandonedCopy[] {
  return record?.attempt == null ? [] : [...(record.earlierAttempts ?? []), record.attempt];
}

export function withAttempts<T extends Attempts>(record: T, attempts: readonly AbandonedCopy[]): T {
  const changed = { ...record, attempt: attempts.at(-1) ?? null };
  if (attempts.length > 1) return { ...changed, earlierAttempts: attempts.slice(0, -1) };
  delete changed.earlierAttempts;
  return changed;
}
