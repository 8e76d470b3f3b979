/** The load of a running guest that fails its checks, during one outage. Times are epoch milliseconds. */

import * as z from 'zod';

export const Activity = z.object({
  /** The guest's `ioBytes`, and when that was read. */
  bytes: z.number(),
  at: z.number(),
  /** When the guest was first and last seen busy; absent: it was not. */
  busy: z.object({ since: z.number(), at: z.number() }).optional(),
  /** The guest's `writtenBytes` less the space that it uses, when that was read, and its last sign of an update. */
  disk: z.object({ bytes: z.number(), at: z.number(), busyAt: z.number().optional() }).optional(),
});
export type Activity = z.infer<typeof Activity>;
