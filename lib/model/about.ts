/** The facts from which tell/notify/catalogue.ts words a notification. */

import * as z from 'zod';

const About = z.object({
  /** Not the union of names: a stored notice may have a kind that is no longer used. */
  kind: z.string(),
  /** For an all-clear: its alert was urgent. */
  wasUrgent: z.literal(true).optional(),
  /** A cluster, a host, a node or a storage. A `cluster/` before it is not shown. */
  name: z.string().optional(),
  /** Default: the guest of the notice. */
  guests: z.array(z.string()).optional(),
  /** The node on which the guests now are. */
  to: z.string().optional(),
  /** A guest's new copy, or its old one: `CT 1000101`. */
  copy: z.string().optional(),
  /** That old copy has the changes that a failover has lost. */
  hasLostChanges: z.boolean().optional(),
  /** The volid of the archive with the changes that a failover has lost. */
  archive: z.string().optional(),
  /** For a node that is down: its further guests, which have no alert yet. */
  others: z.array(z.string()).optional(),
  downMs: z.number().optional(),
  /** The estimated downtime of the advised failback. */
  failbackMs: z.number().optional(),
  downSince: z.number().optional(),
  /** The figure is an upper limit, since the start of the outage or the newest backup was not seen. */
  isUpTo: z.boolean().optional(),
  /** The data that a failover has lost, or would lose. */
  lostMs: z.number().optional(),
  /** When the backup was created that it has restored, or would restore. */
  backupAt: z.number().optional(),
  /** The parts of the stored text and title that only `status` and the log show, mostly because these facts repeat them. */
  omitted: z.array(z.string()).optional(),
  /** The gate that prevents a failover, the finding of the daily check, or `failure` for a move that was rolled back. */
  obstacle: z.string().optional(),
  /** What ProxWarden does about an outage without an operator, and when it expects to be done, or to end its wait. */
  recovery: z.enum(['failover', 'restart', 'wait']).optional(),
  dueAt: z.number().optional(),
  /** Beside guests that have arrived: those that are still on their way. `dueAt` is then about the last of these. */
  pending: z.array(z.string()).optional(),
  /** For the return of a node: when it was last reported as absent. */
  absentAt: z.number().optional(),
  /** For an all-clear: what has taken the place of its alert. */
  endedBy: z.enum(['failover', 'warning']).optional(),
  /** For a request from the phone: its node has responded since. */
  hasResponded: z.boolean().optional(),
  /** For a reminder: when the condition began. */
  since: z.number().optional(),
  /** Absent: the condition is present, or this is an event. `ended`: like `resolved`, but other trouble remains. */
  state: z.enum(['unknown', 'past', 'resolved', 'ended']).optional(),
});
export type About = z.infer<typeof About>;

/** No decision reads these, so invalid ones are ignored, and the stored title is shown. */
export const StoredAbout = About.optional().catch(undefined);
