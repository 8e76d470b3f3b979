/** A period in which a guest was failing, as counted runs observed it. */

import * as z from 'zod';

export const Outage = z.object({
  /** When a run first found it failing, epoch ms. */
  at: z.number(),
  /** How long the outage lasted, up to the run that found the guest healthy. */
  ms: z.number(),
  /** The last run still found the guest failing. */
  open: z.literal(true).optional(),
  /** The guest was not at fault: an operator or a backup had stopped it, or a dependency was down. */
  known: z.literal(true).optional(),
  /** The guest served an error page throughout, or a check of something else failed. It would do so on any node. */
  page: z.literal(true).optional(),
});
export type Outage = z.infer<typeof Outage>;
