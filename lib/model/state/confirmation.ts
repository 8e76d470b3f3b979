/** An operator's confirmation that a node is off. */

import * as z from 'zod';

/** The optional fields serve its extension (decide/proof/extension.ts). */
export const Confirmation = z.object({
  at: z.number(),
  by: z.string(),
  /** The last of an unbroken series of polls since `at` that found the node silent. Absent: the series has ended. */
  silentAt: z.number().optional(),
  /** The node is one of two with a vote each, and the other one has had no quorum without it. */
  lacksQuorumAlone: z.literal(true).optional(),
});
export type Confirmation = z.infer<typeof Confirmation>;
