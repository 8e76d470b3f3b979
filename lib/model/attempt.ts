/** Copies that an operation gave up and could not delete. The state records them, since their notes may be missing or unreadable. */
import * as z from 'zod';
import { Incarnation } from './decision.ts';

export const Attempt = Incarnation.extend({
  /** The copy is known to be that operation's own, and its start was never requested. */
  unstarted: z.literal(true).optional(),
  /** The node's task list does not prove that these are untouched remains of that restore, so only an operator deletes them. */
  unproven: z.literal(true).optional(),
});
export type Attempt = z.infer<typeof Attempt>;

/** The newest attempt has a field of its own, which earlier releases read. */
export interface Attempts {
  attempt: Attempt | null;
  earlierAttempts?: Attempt[] | undefined;
}

/** All attempts of a guest, oldest first. */
export function attemptsOf(record: Attempts | undefined): Attempt[] {
  return record?.attempt == null ? [] : [...(record.earlierAttempts ?? []), record.attempt];
}

export function withAttempts<T extends Attempts>(record: T, attempts: readonly Attempt[]): T {
  const changed = { ...record, attempt: attempts.at(-1) ?? null };
  if (attempts.length > 1) return { ...changed, earlierAttempts: attempts.slice(0, -1) };
  delete changed.earlierAttempts;
  return changed;
}
