/** What a node's failure would do to each guest, as the daily check, `doctor` or `audit` has last found it. */

import * as z from 'zod';

export const Prediction = z.object({
  at: z.number(),
  /** The outcome for each guest if its node fails, as `doctor` reports it; absent: not checked yet. */
  ifNodeDies: z.record(z.string(), z.enum(['automatic', 'by-hand', 'nothing', 'blocked'])).optional(),
  /** By guest: the time of the backup that would be restored, and the most that its backup jobs let it lose. `needsConsent`: that backup is restored only if an operator accepts its loss. */
  losses: z
    .record(
      z.string(),
      z.object({
        backupAt: z.number(),
        worstMs: z.number().optional(),
        needsConsent: z.boolean().optional(),
      }),
    )
    .optional(),
  /** The digest of the inventory, and the nodes (`cluster/node`) that were not online, at that time. */
  basis: z
    .object({
      inventory: z.string(),
      offline: z.array(z.string()),
      /** The nodes in maintenance, and the backup storages (`cluster/storage`) that no node could use. */
      maintenance: z.array(z.string()).optional(),
      inactive: z.array(z.string()).optional(),
    })
    .optional(),
});
export type Prediction = z.infer<typeof Prediction>;
