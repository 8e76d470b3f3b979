/** The last time that a guest's checks were repeated with a long timeout. Times are epoch milliseconds. */

import * as z from 'zod';

export const Recheck = z.object({
  at: z.number(),
  /** The latest period in which the guest passed only with that timeout; absent: there was none. */
  slow: z
    .object({
      since: z.number(),
      at: z.number(),
      /** Until then, a poll's timeouts are no failure. */
      until: z.number(),
      /** The label of the slowest check in that period, and its time. */
      check: z.string(),
      ms: z.number(),
    })
    .optional(),
});
export type Recheck = z.infer<typeof Recheck>;
