/** What `sync` records in a clone. The service reads it there, since the clone's owner may not write to the state. */

import * as z from 'zod';
import { HOUR_MS } from '../../util/units.ts';

const OVERDUE_MS = HOUR_MS;

const CommitId = z.string().regex(/^[0-9a-f]{40,64}$/);

export const Revision = z.object({
  commit: CommitId,
  /** The inventory differs from that commit. */
  edited: z.boolean(),
});
export type Revision = z.infer<typeof Revision>;

const SyncMessage = z.object({
  at: z.number(),
  /** The same in the clones of all nodes that report this event. */
  event: z.string().optional(),
  /** An operator should act on it, or at least know it. */
  isWarning: z.boolean(),
  title: z.string(),
  text: z.string(),
  next: z.string().optional(),
});
export type SyncMessage = z.infer<typeof SyncMessage>;

const SyncProblem = z.object({
  /** The same for as long as the cause is, whatever the wording. */
  key: z.string(),
  since: z.number(),
  isReported: z.boolean(),
  /** Its age in whole days at the last reminder. */
  remindedDay: z.number().optional(),
  text: z.string(),
});

export const SyncRecord = z.object({
  version: z.literal(1),
  /** The inventory directory, relative to the clone. */
  inventory: z.string(),
  /** The newest upstream commit that the clone contains. */
  commit: CommitId,
  /** The SHA-256 of that commit's inventory files and programs, by relative path. Null: it was edited already. */
  files: z.record(z.string(), z.string().nullable()),
  /** The protected guests at that commit, for noticing what a manual checkout has dropped. */
  protected: z.array(z.string()).optional(),
  /** The remote's default branch, when it was read, and the branch that this host followed then. */
  remoteHead: z.object({ ref: z.string(), at: z.number(), followed: z.string().optional() }).optional(),
  ranAt: z.number(),
  /** A schedule has run it, so more runs are expected. Removing the schedule deletes the record. */
  isScheduled: z.boolean().optional(),
  /** Set while git rewrites `paths`, which are relative to the clone. */
  applying: z
    .object({
      at: z.number(),
      commit: CommitId,
      paths: z.array(z.string()),
      message: SyncMessage,
      isSilent: z.boolean().optional(),
    })
    .nullable(),
  /** Why the upstream commit is not applied. */
  refusal: SyncProblem.nullable(),
  /** Why the remote cannot be fetched. */
  outage: SyncProblem.nullable(),
  /** Other users can read a credential in the remote's URL. */
  exposure: SyncProblem.nullish(),
  /** For the service to send, oldest first. */
  messages: z.array(SyncMessage),
});
export type SyncRecord = z.infer<typeof SyncRecord>;

/** The clone of an inventory that `sync` follows, at the time when the inventory was read. */
export interface Checkout {
  /** The top directory of the work tree. */
  readonly clone: string;
  readonly revision: Revision;
  readonly record: SyncRecord;
}

export function isSyncOverdue({ ranAt }: SyncRecord, now: number): boolean {
  return now - ranAt > OVERDUE_MS;
}

export function shortCommit(commit: string): string {
  return commit.slice(0, 8);
}

export function revisionText({ commit, edited }: Revision): string {
  return `commit ${shortCommit(commit)}${edited ? ', edited locally' : ''}`;
}

/** For spreading into stored or printed data, which has no such field without `sync`. */
export function revisionOf({ checkout }: { readonly checkout?: Checkout | undefined }): {
  revision?: Revision;
} {
  return checkout === undefined ? {} : { revision: checkout.revision };
}
