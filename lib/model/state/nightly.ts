/** What ProxWarden remembers about its own backups of a guest. Losing it costs one more attempt. */

import * as z from 'zod';

export const NightlyRecord = z.object({
  /** When the archives are listed next, to see whether a backup is needed. */
  dueAt: z.number(),
  /** The backups that were started since the last one that is known to have succeeded, and the last start. */
  attempts: z.number().int(),
  startedAt: z.number().optional(),
});
export type NightlyRecord = z.infer<typeof NightlyRecord>;

/** Why the guest gets no new backup. */
export const UnsavedRecord = z.object({
  at: z.number(),
  text: z.string(),
  next: z.string(),
  /** The expected size of the archive; absent: the backup has not failed for lack of space. */
  bytes: z.number().optional(),
  /** What suspend mode needs beside the archive. */
  temporary: z.number().optional(),
});
export type UnsavedRecord = z.infer<typeof UnsavedRecord>;
