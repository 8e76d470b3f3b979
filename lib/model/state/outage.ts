/** A time in which a container has failed, as counted runs have seen it. */
import * as z from 'zod';

export const Outage = z.object({
  /** When a run first found it failing, epoch ms. */
  at: z.number(),
  /** How long the outage lasted, up to the run that found the container well. */
  ms: z.number(),
  /** The last run still found the container failing. */
  open: z.literal(true).optional(),
  /**
   * A person or a backup had stopped the container, or something that it needs was down, so this is no trouble of its
   * own.
   */
  known: z.literal(true).optional(),
  /**
   * The container sent an error page all the time, or a check of something else failed. It would do so on any node.
   */
  page: z.literal(true).optional(),
});
export type Outage = z.infer<typeof Outage>;
