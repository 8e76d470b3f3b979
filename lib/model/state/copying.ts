/** What a keeper remembers about the copying of backups. There is no queue: each pass compares the storages. */

import * as z from 'zod';
import { StoredAdvice } from '../steps/stored.ts';

/** The stored name of the step that waits for an archive to be copied. */
export const TRANSFER_STEP = 'transfer backup';

export const TransferProblem = z.object({
  /** The last failed attempt, and how many have failed in a row. */
  at: z.number(),
  failures: z.number().int(),
  text: z.string(),
  next: StoredAdvice,
  /** The problem needs an operator, or the last good backup is about to expire. */
  isAlerted: z.boolean(),
});
export type TransferProblem = z.infer<typeof TransferProblem>;

export const KeeperRecord = z.object({
  listedAt: z.number(),
  /** A digest of the archives at the last pass. The next one follows when that changes, or at `dueAt`. */
  seen: z.string(),
  dueAt: z.number(),
  /** The file whose copying the last pass has started. */
  started: z.string().optional(),
  /** By guest. */
  problems: z.record(z.string(), TransferProblem),
  /** The storage is the same directory as that of another node. Each deletion tests that again. */
  sharing: TransferProblem.optional(),
});
export type KeeperRecord = z.infer<typeof KeeperRecord>;
