/** How long a guest's service takes to respond after a start, and whether it has just been started. */

import * as z from 'zod';

export const StartHistory = z.object({
  /**
   * The first and the last start since the service last responded, epoch ms; absent: it responds, or has not been
   * started since.
   */
  first: z.number().optional(),
  last: z.number().optional(),
  /** Milliseconds from each of the latest starts until the service responded. */
  took: z.array(z.number()),
});
export type StartHistory = z.infer<typeof StartHistory>;
