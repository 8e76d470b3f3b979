/** What a message asks of the owner of a guest that is down, as data beside its text. */

import * as z from 'zod';

export const OwnerStep = z.object({
  /** Equal for steps that ask for the same on the same nodes, whatever their figures. */
  id: z.string(),
  /** The failed node that it is about, as `cluster/node`. */
  node: z.string().optional(),
  hasCommand: z.boolean(),
  /** Unless the owner intervenes in time, ProxWarden does something that loses data. */
  hasDeadline: z.boolean().optional(),
});
export type OwnerStep = z.infer<typeof OwnerStep>;
