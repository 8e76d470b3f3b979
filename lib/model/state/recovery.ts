/** An operator's request to recover the guests of a failed node. It outlives the command that made it. */

import * as z from 'zod';
import { FailoverRequest } from '../decision.ts';
import { Lease, Operation } from '../operation.ts';

export const Recovery = z.object({
  /** `cluster/node`. */
  place: z.string(),
  since: z.number(),
  /** The command. While it runs, it starts the failovers itself. */
  lease: Lease,
  /** It rests on a confirmation that the node is off, and ends with it. */
  isConfirmed: z.boolean(),
  requestedBy: Operation.shape.requestedBy,
  requests: z.array(FailoverRequest),
});
export type Recovery = z.infer<typeof Recovery>;
