/** How long the service of a container needs after a start, and whether it has just been started. */
import * as z from 'zod';

export const StartHistory = z.object({
  /**
   * The first and the last start since the service last answered, epoch ms; absent: it answers, or has not been
   * started since.
   */
  first: z.number().optional(),
  last: z.number().optional(),
  /** Milliseconds from each of the latest starts until the service answered. */
  took: z.array(z.number()),
});
export type StartHistory = z.infer<typeof StartHistory>;
