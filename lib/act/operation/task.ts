/**
 * Runs a PVE task for a step: requests it once, waits for it, and adopts it after an interruption or a lost response.
 * The request is journaled before it is sent, and the UPID as soon as it is known.
 */

import type { ArchiveTask } from '../../decide/times/estimates.ts';
import {
  guestLabel,
  isTask,
  taskType,
  type GuestKind,
  type TaskVerb,
} from '../../model/cluster/guest-kind.ts';
import { taskName, type StepRecord, type TaskRecord, dataOf } from '../../model/operation.ts';
import { stepLabel } from '../../model/step-names.ts';
import { TASK_LIMIT_MS } from '../../model/task-limit.ts';
import type { PveApi } from '../../pve/api.ts';
import { isAlreadyExists } from '../../pve/http/failure.ts';
import type { TaskListEntry } from '../../pve/replies/guest.ts';
import { NO_PROGRESS, readProgress } from '../../pve/replies/progress.ts';
import { freezeAfter, type Freeze } from '../../pve/replies/task-log.ts';
import { waitForTask, type TaskWait } from '../../pve/task.ts';
import { messageOf, PveError } from '../../util/errors.ts';
import { watchBackupStorage } from './backup-storage-watch.ts';
import { retryWhileConfigLocked } from './config-lock.ts';
import { withFreeSpaceWatch } from './free-space-watch.ts';
import { recordRunning } from './heartbeat.ts';
import { estimatorFromJournals } from './journals.ts';
import { reportIncompleteArchive } from './leftover-notes.ts';
import { recordOwnStop } from './own-stop.ts';
import { progressOf } from './progress.ts';
import { pollForEffect } from './read-back.ts';
import { withReserveWatch } from './reserve-watch.ts';
import { waitForRoutineBackup } from './routine-backup.ts';
import { hasStartedAnyway } from './started-anyway.ts';
import { quorateApi, type OperationContext } from './steps.ts';

export interface TaskRequest {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  readonly verb: TaskVerb;
  /** Checks and prepares what the task needs, using fresh reads. If it throws, nothing is sent. */
  readonly prepare?: (api: PveApi) => Promise<void>;
  /** Sends the POST or DELETE and returns the UPID. Called again only if it is proven to have created no task. */
  readonly issue: (api: PveApi) => Promise<string>;
  /** Checks the result of a task that has succeeded, and returns whether to request the task again. */
  readonly mustRepeat?: (api: PveApi, task: TaskRecord & { readonly upid: string }) => Promise<boolean>;
  /** The task's user, if it comes from a shell (`root@pam`); undefined: the token's own. */
  readonly owner?: string | undefined;
  /** The storages that a restore writes to; undefined: those of the inventory. */
  readonly writesTo?: readonly string[] | undefined;
  /** For a backup: reads the space that it may take of `work.storage`. If it throws, nothing is sent. */
  readonly readSpace?: () => Promise<TaskRecord['space']>;
  /** Stops waiting for the task as soon as the cluster reports its node offline, because only the result is needed. */
  readonly endsWithNode?: boolean;
  /** Replaces the limit that depends on the task's progress. */
  readonly limitMs?: number;
  /** The storage and size, to estimate the task's duration: PVE's task logs for containers show no percentage. */
  readonly work?: Pick<ArchiveTask, 'storage' | 'bytes'>;
}

/**
 * Requests a PVE task and waits for it to end. A task that is already in the journal is adopted: by its UPID, or else
 * by a lookup in the node's task list. It is requested again only if it is proven absent. If the task fails, throws
 * PveError with the log line that shows the cause.
 */
export async function runTask(
  context: OperationContext,
  record: StepRecord,
  request: TaskRequest,
): Promise<void> {
  for (;;) {
    await runTaskOnce(context, record, request);
    const { task } = record;
    if (request.mustRepeat === undefined || task?.upid == null) return;
    const api = await quorateApi(context, request.cluster);
    if (!(await request.mustRepeat(api, { ...task, upid: task.upid }))) return;
    record.task = null;
    context.operations.save(context.op);
  }
}

async function runTaskOnce(
  context: OperationContext,
  record: StepRecord,
  request: TaskRequest,
): Promise<void> {
  const { op, operations } = context;
  let checkedAt: number | undefined;
  let refused: TaskRecord | null = null;
  const run = async (): Promise<void> => {
    // The refused task has done nothing, so it must not be waited for again.
    if (checkedAt !== undefined) [refused, record.task] = [record.task ?? refused, null];
    const interrupted = record.task;
    record.task =
      (await adoptTask(context, record, { cluster: request.cluster })) ??
      (await requestTask(context, record, request, interrupted));
    operations.save(op);
    await recordOwnStop(context, record.task);
    checkedAt ??= record.task.requestedAt;
    return awaitTask(context, record, { ...request, askedAt: checkedAt });
  };
  try {
    await retryWhileConfigLocked(context, request, run);
  } catch (error) {
    if (await hasStartedAnyway(context, record, request, error)) return;
    if (refused === null || !isAlreadyExists(error)) throw error;
    // The request of the refused restore has created a config. Only its task proves that this is our own leftover.
    record.task = refused;
    operations.save(op);
    throw new PveError(`the restore on ${request.node} failed because the config of its guest was locked`, {
      outcome: 'refused',
      cause: error,
    });
  }
}

/** Finds the task of an interrupted step, even if the journal has no UPID; null if there is none. Throws PveError. */
export async function adoptTask(
  context: OperationContext,
  record: StepRecord,
  request: Pick<TaskRequest, 'cluster' | 'endsWithNode'>,
): Promise<(TaskRecord & { upid: string }) | null> {
  const { task } = record;
  if (task === null) return null;
  const upid = task.upid ?? (await findTask(context, record, request, task));
  return upid === null ? null : { ...task, upid };
}

/** Waits for the step's journaled task to end, and journals the result. */
export async function awaitTask(
  context: OperationContext,
  record: StepRecord,
  request: Pick<TaskRequest, 'cluster' | 'work' | 'endsWithNode' | 'writesTo'> & {
    /** When the task was first requested, if that first task was refused. */
    readonly askedAt?: number;
    readonly limitMs?: number;
  },
): Promise<void> {
  const { op, operations } = context;
  const { task } = record;
  if (task?.upid == null) throw new Error(`bug: step ${record.name} of ${op.id} has no task to wait for`);
  const api = await quorateApi(context, request.cluster);
  const { clock } = context.runtime;
  const expected = expectedDurationMs(context, task, request.work);
  // The time already spent on a task that was interrupted or initially refused.
  const sinceMs = Math.max(clock.now() - (request.askedAt ?? task.requestedAt), 0);
  let message = NO_PROGRESS;
  let progressAt = 0;
  let freeze: Freeze = null;
  let isLogCurrent = false;
  const watch =
    isTask(task, 'restore') && request.work !== undefined
      ? watchBackupStorage(context, {
          cluster: request.cluster,
          node: task.node,
          storage: request.work.storage,
        })
      : undefined;
  const wait: TaskWait = {
    clock,
    signal: context.signal,
    ...(request.limitMs === undefined
      ? timeoutOf(context, task, expected, () => progressAt)
      : { limitMs: request.limitMs }),
    guest: task.guest ?? 'lxc',
    ...(request.endsWithNode === true
      ? { isDown: () => isOffline(context, request.cluster, task.node) }
      : {}),
    onIncompleteArchive: (path) => reportIncompleteArchive(context, task.node, path),
    onLog: (lines) => {
      freeze = lines.reduce(freezeAfter, freeze);
      const before = message;
      message = readProgress(before, lines);
      if (message.percent !== before.percent || message.bytes !== before.bytes) progressAt = clock.now();
    },
    onProgress: ({ elapsedMs, silent }) => {
      if (silent === null) recordRunning(context, task);
      isLogCurrent = silent === null;
      watch?.();
      context.reporter.report({
        kind: 'step-progress',
        operation: op.id,
        container: op.container,
        step: record.name,
        ...progressOf({
          ...message,
          elapsedMs: sinceMs + elapsedMs,
          expectedMs: expected,
          doing: silent === null ? message.phase : `task status unavailable: ${silent}`,
        }),
      });
    },
  };
  const running = {
    api,
    cluster: request.cluster,
    task,
    upid: task.upid,
    writesTo: request.writesTo,
    freeze: () => (isLogCurrent ? freeze : null),
  };
  const ended =
    dataOf(op, 'backup')?.routine === undefined
      ? waitForTask(api, task.upid, wait)
      : waitForRoutineBackup(context, running, wait);
  const result = await withFreeSpaceWatch(context, running, withReserveWatch(context, running, ended));
  task.endedAt = clock.now();
  if (request.work !== undefined) task.storage = request.work.storage;
  if (request.work?.bytes != null) task.bytes = request.work.bytes;
  task.exitstatus = result.exitstatus;
  operations.save(op);
}

/** A task that shows no progress, as that of a container, gets this many times its expected duration. */
const SLOWDOWN = 4;

/** How long to wait for a task, and the inventory key that sets it. Only a limit in the inventory ignores size and progress. */
function timeoutOf(
  { guest }: OperationContext,
  task: TaskRecord,
  expectedMs: number | null,
  progressAt: () => number,
): Pick<TaskWait, 'limitMs' | 'limitKey' | 'progressAt'> {
  const byDefault = { limitMs: Math.max(TASK_LIMIT_MS, SLOWDOWN * (expectedMs ?? 0)), progressAt };
  const isBackup = task.type === 'vzdump';
  if (!isBackup && !isTask(task, 'restore')) return byDefault;
  const limitMs = isBackup ? guest.backup.timeoutMs : guest.failover.restoreTimeoutMs;
  const limitKey = isBackup ? 'backup.timeout' : 'failover.restoreTimeout';
  return limitMs === undefined ? { ...byDefault, limitKey } : { limitMs, limitKey };
}

/** Whether the quorate endpoints report the node as offline. */
async function isOffline(
  { apis, signal }: OperationContext,
  cluster: string,
  node: string,
): Promise<boolean> {
  const api = apis.get(cluster);
  if (api === undefined) return false;
  const views = await Promise.all(api.endpoints.map((e) => api.endpointView(e, { signal })));
  const quorate = views.filter((view) => view.ok && view.quorate);
  return quorate.length > 0 && quorate.every((view) => !view.online.includes(node));
}

function expectedDurationMs(
  context: OperationContext,
  task: TaskRecord,
  work: TaskRequest['work'],
): number | null {
  const verb = (['dump', 'restore'] as const).find((kind) => isTask(task, kind));
  if (work === undefined || verb === undefined) return null;
  const { node, guest: type } = task;
  return estimatorFromJournals(context).task({ ...work, verb, node, type, container: context.op.container });
}

/**
 * Requests the task. If the response is lost, reads the node's task list, and either adopts the task or proves it
 * absent and retries once. If the first request arrives after all, PVE refuses one of the two: each task type works on
 * one vmid and finds its work already done. Throws PveError.
 */
async function requestTask(
  context: OperationContext,
  record: StepRecord,
  request: TaskRequest,
  interrupted: TaskRecord | null,
): Promise<TaskRecord & { upid: string }> {
  const { op, operations, runtime, signal } = context;
  const type = taskType(request, request.verb);
  const what = `${type} of ${guestLabel(request)} on ${request.node}`;
  let unconfirmed = interrupted;
  for (let attempt = 1; ; attempt += 1) {
    const api = await quorateApi(context, request.cluster);
    const before = await api.tasks(request.node, { vmid: request.vmid, since: 0, type }, { signal });
    const space = await request.readSpace?.();
    await request.prepare?.(api);
    const task: TaskRecord = {
      node: request.node,
      type,
      vmid: request.vmid,
      ...(request.type === 'qemu' ? { guest: request.type } : {}),
      requestedAt: runtime.clock.now(),
      before: unconfirmed?.before ?? before.map((t) => t.upid),
      upid: null,
      exitstatus: null,
      ...(request.work === undefined ? {} : { storage: request.work.storage }),
      ...(space === undefined ? {} : { space }),
      ...(request.owner === undefined ? {} : { owner: request.owner }),
    };
    record.task = task;
    operations.save(op);
    try {
      return { ...task, upid: await sendWithFallback(context, api, request) };
    } catch (error) {
      // The run was interrupted during the request. The journal keeps the request, and the next run determines its
      // result.
      if (signal?.aborted === true && !(error instanceof PveError)) throw error;
      const lost = error instanceof PveError && error.outcome === 'unknown';
      if (lost) unconfirmed = task;
      // If the second request is refused, the first one may have arrived.
      const upid = unconfirmed === null ? null : await findTask(context, record, request, unconfirmed, error);
      if (upid !== null) return { ...task, upid };
      record.task = null;
      if (!lost || attempt > 1)
        throw lost
          ? new PveError(`${messageOf(error)}; verified that no ${what} was started`, {
              outcome: 'not-sent',
              cause: error,
            })
          : error;
      context.reporter.report({
        kind: 'note',
        level: 'info',
        container: op.container,
        text: `${stepLabel(record.name)}: ${messageOf(error)}; no ${what} was started, retrying`,
      });
    }
  }
}

/** Sends a request. If it was certainly not sent, because its endpoint has just failed, retries through another one. */
async function sendWithFallback(
  context: OperationContext,
  api: PveApi,
  request: TaskRequest,
): Promise<string> {
  try {
    return await request.issue(api);
  } catch (error) {
    if (!(error instanceof PveError) || error.outcome !== 'not-sent') throw error;
    const other = await quorateApi(context, request.cluster);
    context.operations.assertLease(context.op);
    return request.issue(other);
  }
}

/**
 * Finds the UPID of a request whose response was lost; null if it is proven to have created no task. Queries the node
 * itself, through any responding endpoint. Ignores tasks that were listed before the request, so clock skew does not
 * matter. Only tasks of this token (or user) count, or those of root if the request went through a shell: another
 * user's task of the same type is not ours. Throws PveError (`unknown`) if the node does not respond, which proves
 * nothing.
 */
async function findTask(
  context: OperationContext,
  record: StepRecord,
  request: Pick<TaskRequest, 'cluster' | 'endsWithNode'>,
  task: TaskRecord,
  cause?: unknown,
): Promise<string | null> {
  const { op, operations, reporter } = context;
  const found = await pollForEffect(context, {
    sentAt: task.requestedAt,
    what: taskName(task),
    cause,
    poll: async () => {
      const api = await quorateApi(context, request.cluster);
      if (request.endsWithNode === true && (await isOffline(context, request.cluster, task.node)))
        throw new PveError(`${task.node} is offline, so the task is no longer running`, {
          outcome: 'refused',
        });
      const listed = await api.tasks(
        task.node,
        { vmid: task.vmid, since: 0, type: task.type },
        { signal: context.signal },
      );
      return (
        listed
          .filter((t) => isOwnTask(t, task) && !task.before.includes(t.upid))
          .toSorted((a, b) => a.startedAt - b.startedAt)[0]?.upid ?? null
      );
    },
  });
  if (found === null) return null;
  task.upid = found;
  operations.save(op);
  reporter.report({
    kind: 'note',
    level: 'info',
    container: op.container,
    text: `${stepLabel(record.name)}: following the existing task ${found}`,
  });
  return found;
}

function isOwnTask(listed: TaskListEntry, { owner }: TaskRecord): boolean {
  return owner === undefined ? listed.ours : listed.user === owner;
}
