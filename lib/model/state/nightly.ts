/** What ProxWarden remembers about its own backups of a guest. Losing it costs one more attempt. */

import * as z from 'zod';
import { StoredAdvice } from '../steps/stored.ts';

export const NightlyRecord = z.object({
  /** When the archives are listed next, to see whether a backup is needed. */
  dueAt: z.number(),
  /** The backups that were started since the last one that is known to have succeeded, and the last start. */
  attempts: z.number().int(),
  startedAt: z.number().optional(),
  /** Why the last one has failed. */
  cause: z.string().optional(),
  /** What removes that cause, if it is known. */
  fix: StoredAdvice.optional(),
  /** When the archives were last listed. */
  listedAt: z.number().optional(),
});
export type NightlyRecord = z.infer<typeof NightlyRecord>;

/** Why the guest gets no new backup. */
export const UnsavedRecord = z.object({
  at: z.number(),
  text: z.string(),
  next: StoredAdvice,
  /** The expected size of the archive; absent: the backup has not failed for lack of space. */
  bytes: z.number().optional(),
  /** What suspend mode needs beside the archive. */
  temporary: z.number().optional(),
  /** The thin pool that lacks the space; absent: the storage itself does. */
  pool: z.string().optional(),
  /** The backup had to be stopped, and is not repeated before the next night. */
  hasHung: z.literal(true).optional(),
});
export type UnsavedRecord = z.infer<typeof UnsavedRecord>;

/** The last comparison of a cluster's guests with their archives and the backup jobs. */
export const BackupGaps = z.object({
  at: z.number(),
  /** The digest of the inventory. */
  inventory: z.string().optional(),
  /** By vmid: since when a guest with nightly backups has lacked one, and its newest archive then. */
  late: z.record(z.string(), z.object({ since: z.number(), newestAt: z.number() })),
  /** The guests that nothing backs up any more. `container` is null for one that the inventory does not list. */
  abandoned: z.array(
    z.object({ container: z.string().nullable(), label: z.string(), text: z.string(), next: StoredAdvice }),
  ),
});
export type BackupGaps = z.infer<typeof BackupGaps>;
