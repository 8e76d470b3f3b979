/** What a message asks of the owner of a guest that is down, as data beside its text. */

import * as z from 'zod';

export const OwnerStep = z.object({
  /** The gate or the operation that has failed. */
  cause: z.string(),
  /** Its identity: its commands, or without any its cause, and the nodes that it is about. */
  parts: z.array(z.string()),
  /** The failed node that it is about, as `cluster/node`. */
  node: z.string().optional(),
  hasCommand: z.boolean(),
  /** Data is at stake until the owner acts, so the message waits for nothing. */
  risksData: z.boolean().optional(),
});
export type OwnerStep = z.infer<typeof OwnerStep>;

export function idOf(step: OwnerStep | undefined): string | undefined {
  return step?.parts.join(', ');
}

/** After a failed read, the same cause may have only a part of its advice. */
export function asksNothingNew(step: OwnerStep, earlier: OwnerStep): boolean {
  return step.cause === earlier.cause
    ? step.parts.every((part) => earlier.parts.includes(part))
    : idOf(step) === idOf(earlier);
}
