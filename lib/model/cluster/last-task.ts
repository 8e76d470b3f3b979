/** A stopped guest's last task. A failed read has its own type, so that no caller can take it for "no task". */

import * as z from 'zod';

/** A start, stop or shutdown, and its user. */
export const LastTask = z.object({
  type: z.string(),
  user: z.string(),
  /** By the node's own clock, as `endedAt`. */
  startedAt: z.number().optional(),
  endedAt: z.number(),
  ok: z.boolean(),
  /** Why the task has failed. */
  error: z.string().optional(),
  /** The task was requested with ProxWarden's own token, so not by an operator. */
  ours: z.boolean().optional(),
  /** A backup in mode `stop` has shut the VM down, and nobody has stopped it since. */
  forBackup: z.boolean().optional(),
});
export type LastTask = Readonly<z.infer<typeof LastTask>>;

/** A shutdown or reboot whose task is still waiting (`endedAt` null) or has given up, or a hibernation in progress. */
export const UnfinishedShutdown = z.object({
  user: z.string(),
  startedAt: z.number(),
  endedAt: z.number().nullable(),
  isReboot: z.literal(true).optional(),
  isHibernation: z.literal(true).optional(),
});
export type UnfinishedShutdown = Readonly<z.infer<typeof UnfinishedShutdown>>;

/** `unread`: why the read has failed. */
export const UnreadTasks = z.object({ unread: z.string() });
export type UnreadTasks = Readonly<z.infer<typeof UnreadTasks>>;

export type TaskReading = LastTask | UnreadTasks | null;

export function isUnread(reading: TaskReading | undefined): reading is UnreadTasks {
  return reading != null && 'unread' in reading;
}

/** For callers that act only on a task that they have seen. Null proves nothing. */
export function knownTask(detail: { readonly lastTask: TaskReading } | null | undefined): LastTask | null {
  return detail == null || isUnread(detail.lastTask) ? null : detail.lastTask;
}
