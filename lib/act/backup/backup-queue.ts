/**
 * Keeps a guest running until its node can back it up. A node runs one backup at a time, and others may wait for hours.
 */

import { dueJob, runningBackupText, type DueJob } from '../../decide/backups/node-busy.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { FailoverAction, Copy } from '../../model/decision.ts';
import type { Operation } from '../../model/operation.ts';
import { hasBegun, phaseOf } from '../../model/phase.ts';
import {
  BlockedError,
  messageOf,
  orUnknown,
  PveError,
  rethrowUnlessRequestFailed,
} from '../../util/errors.ts';
import { formatDuration, HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import { CancelledError } from '../operation/outcome.ts';
import { progressOf } from '../operation/progress.ts';
import { byQueueOrder, holdsQueuePosition } from '../operation/restore-slot.ts';
import { runStep, type OperationContext } from '../operation/steps.ts';

/** The name of the step, which is in the journal only if the operation has to wait. */
const WAIT_STEP = 'wait for backup';
const POLL_INTERVAL_MS = 5_000;
/** How often a waiting move checks that it is still needed. */
const RECHECK_MS = 60_000;
/** How often the log of the running backup is read, to see whether it makes progress. */
const LOG_INTERVAL_MS = 10 * MINUTE_MS;
/** The limit without progress. It is how long Proxmox VE itself lets a backup wait for another one. */
const WAIT_MAX_MS = 3 * HOUR_MS;
/** How long a move that is under way waits for a backup that got ahead of it. A frequent job has ended by then. */
export const SHORT_WAIT_MINUTES = 3;

/**
 * Waits until the node of an online source has no other backup to run. A planned move also lets a job go first that is
 * about to start. `recheck` is called periodically during the wait, and throws if the move must no longer proceed. An
 * automatic or interrupted move throws CancelledError instead of waiting, and the next run decides again.
 */
export async function waitForBackupSlot(
  context: OperationContext,
  action: FailoverAction,
  recheck: () => Promise<unknown>,
): Promise<void> {
  const { op } = context;
  if (!isBackedUpFirst(action) || hasBegun(op, 'stopSource')) return;
  const backupAhead = queueWatch(context, action);
  const why = await backupAhead().catch((error: unknown) => ignorePveError(error, context));
  if (why === null) return;
  if (action.mode === 'automatic') throw new CancelledError(`postponed: ${why}`);
  if (op.steps.some(({ name }) => name === WAIT_STEP))
    throw new CancelledError(`interrupted while waiting, and ${why}; nothing was stopped`);
  context.reporter.report({
    kind: 'note',
    level: 'info',
    container: op.container,
    text: `${why}; a node runs one backup at a time, so ${guestLabel(action.from)} keeps running until its turn`,
  });
  await runStep(context, { name: WAIT_STEP, run: (c) => wait(c, action.from, backupAhead, recheck) });
}

/** Returns a function that describes what the move has to wait for, or returns null. It throws PveError. */
function queueWatch(context: OperationContext, { from, mode }: FailoverAction): () => Promise<string | null> {
  const { clock } = context.runtime;
  // Only one start of a job is awaited: a job that runs every minute is always about to start.
  let due: DueJob | null | undefined = mode === 'planned' ? undefined : null;
  return async () => {
    const running = await blockingBackup(context, from);
    if (running !== null && due !== undefined) due = null;
    if (running !== null) return running;
    if (due === undefined) due = await readDueJob(context, from);
    return due !== null && clock.now() < due.startedBy ? `backup job ${due.id} may be about to start` : null;
  };
}

async function readDueJob({ apis, runtime, signal }: OperationContext, from: Copy): Promise<DueJob | null> {
  const inspect = apis.get(from.cluster)?.inspect;
  const jobs = (await inspect?.backupJobs({ signal })) ?? [];
  if (inspect === undefined || jobs.every(({ nextRunAt }) => nextRunAt === undefined)) return null;
  const nodeNow = await inspect.nodeTime(from.node, { signal });
  return dueJob(jobs, { node: from.node, nodeNow, now: runtime.clock.now() });
}

async function wait(
  context: OperationContext,
  from: Copy,
  backupAhead: () => Promise<string | null>,
  recheck: () => Promise<unknown>,
): Promise<string> {
  const { op, reporter, signal } = context;
  const { clock } = context.runtime;
  const begun = clock.now();
  let checkedAt = begun;
  const progressAt = watchBackupLog(context, from);
  for (;;) {
    const why = await backupAhead().catch(async (error: unknown) => {
      rethrowUnlessRequestFailed(error, signal);
      await recheck();
      return messageOf(error);
    });
    const elapsedMs = clock.now() - begun;
    if (why === null)
      return `waited ${formatDuration(elapsedMs)} for other backups; ${guestLabel(from)} kept running`;
    if (clock.now() - (await progressAt()) >= WAIT_MAX_MS)
      throw new CancelledError(`timed out after ${formatDuration(WAIT_MAX_MS)} in the backup queue: ${why}`);
    const progress = progressOf({ elapsedMs, expectedMs: null, doing: why });
    reporter.report({
      kind: 'step-progress',
      operation: op.id,
      container: op.container,
      step: WAIT_STEP,
      ...progress,
    });
    if (clock.now() - checkedAt >= RECHECK_MS) {
      await recheck();
      checkedAt = clock.now();
    }
    await waitingFor(`the running backup on ${from.node}`, clock.sleep(POLL_INTERVAL_MS, signal));
  }
}

/**
 * Returns a function that tells when the log of the node's running backup last grew, as that of a job does with each guest.
 * A new backup is no progress, since a frequent job may never leave a gap.
 */
function watchBackupLog(context: OperationContext, { cluster, node }: Copy): () => Promise<number> {
  const { apis, runtime, signal } = context;
  let [progressAt, readAt] = [runtime.clock.now(), runtime.clock.now()];
  let known = { upid: '', lines: 0 };
  return async () => {
    const api = apis.get(cluster);
    if (api === undefined || runtime.clock.now() - readAt < LOG_INTERVAL_MS) return progressAt;
    readAt = runtime.clock.now();
    // An unread log shows no progress, and the next interval reads it again.
    const [task] = (await orUnknown(api.runningTasks(node, 'vzdump', { signal }), signal)) ?? [];
    if (task === undefined) return progressAt;
    const start = task.upid === known.upid ? known.lines : 0;
    const added = (await orUnknown(api.taskLog(task.upid, { start, signal }), signal))?.length ?? 0;
    if (start > 0 && added > 0) progressAt = readAt;
    known = { upid: task.upid, lines: start + added };
    return progressAt;
  };
}

/**
 * Waits just before the stop for a backup that has started in the meantime, and returns whether there was one. Throws
 * BlockedError if it takes too long.
 */
export async function waitForLateBackup(context: OperationContext, action: FailoverAction): Promise<boolean> {
  if (!isBackedUpFirst(action)) return false;
  const { from } = action;
  const { clock } = context.runtime;
  const until = clock.now() + SHORT_WAIT_MINUTES * 60_000;
  for (let hasWaited = false; ; hasWaited = true) {
    const why = await blockingBackup(context, from).catch((error: unknown) => {
      rethrowUnlessRequestFailed(error, context.signal);
      return `another backup may be running (${error.message})`;
    });
    if (why === null) return hasWaited;
    if (clock.now() >= until)
      throw new BlockedError(
        `${guestLabel(from)} was not stopped because its backup would have to wait: ${why}`,
      );
    await waitingFor(`the running backup on ${from.node}`, clock.sleep(POLL_INTERVAL_MS, context.signal));
  }
}

/** Whether PVE refused a backup because another one ran for too long. */
export function isBackupBusyError(error: unknown): boolean {
  return error instanceof PveError && error.message.includes("can't acquire lock '/var/run/vzdump.lock'");
}

function isBackedUpFirst({ sourceAlive, volid }: FailoverAction): boolean {
  return sourceAlive && volid === null;
}

/** `waitForLateBackup` repeats the read before anything is stopped. */
function ignorePveError(error: unknown, { signal }: OperationContext): null {
  rethrowUnlessRequestFailed(error, signal);
  return null;
}

/** Describes the backup that is ahead of `from` on its node, or returns null. Throws PveError if the query fails. */
async function blockingBackup(context: OperationContext, from: Copy): Promise<string | null> {
  const { apis, operations, signal } = context;
  const { cluster, node } = from;
  const other = operations.running().find((running) => isAheadInQueue(context, from, running));
  if (other !== undefined) return `${other.container} is being moved away from ${node}`;
  const [task] = (await apis.get(cluster)?.runningTasks(node, 'vzdump', { signal })) ?? [];
  if (task === undefined) return null;
  return runningBackupText({ node, guest: task.id });
}

/** Whether an earlier operation of ours has yet to stop and back up a guest on that node. */
function isAheadInQueue({ op, runtime }: OperationContext, from: Copy, other: Operation): boolean {
  const { action, steps } = other;
  return (
    other.id !== op.id &&
    phaseOf(other) !== 'rolling-back' &&
    holdsQueuePosition(other, runtime.clock.now()) &&
    action !== null &&
    isBackedUpFirst(action) &&
    action.from.cluster === from.cluster &&
    action.from.node === from.node &&
    !steps.some((step) => step.name === 'backup source' && step.status === 'done') &&
    byQueueOrder(other, op) < 0
  );
}
