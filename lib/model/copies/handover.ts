/** How an old copy's data reached its successor. The state records it, because a node's task log covers only days. */

import * as z from 'zod';

/** The last known sign that a copy was running. */
export const LastRun = z.object({ event: z.enum(['start', 'stop', 'failover']), at: z.number() });
export type LastRun = z.infer<typeof LastRun>;

export const Handover = z.object({
  /**
   * `whole`: the successor got all that a backup can contain. `partial`: it may lack the last changes, as after a node
   * failure. `unstarted`: the old copy was only restored, and had nothing to hand over.
   */
  kind: z.enum(['whole', 'partial', 'unstarted']),
  at: z.number(),
  /** The type of a later task that may have changed the old copy; absent: there was none. */
  usedBy: z.string().optional(),
  /** The start of the newest task in the node's log. The log was read without a gap from `at` until then. */
  seenUntil: z.number(),
  /** The copy that was current at that read, and so has the data that was handed over. */
  heir: z.object({ cluster: z.string(), node: z.string(), vmid: z.number().int(), epoch: z.number().int() }),
  lastRun: LastRun.nullable(),
});
export type Handover = z.infer<typeof Handover>;
