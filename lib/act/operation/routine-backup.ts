/** Stops a routine backup that hangs, since it blocks all others on its node, and records why one has failed. */

import { failedNight, getsNightlyBackups, QUIET_FAILURES } from '../../decide/backups/nightly.ts';
import { dataOf, type TaskRecord } from '../../model/operation.ts';
import type { UnsavedRecord } from '../../model/state/nightly.ts';
import type { PveApi } from '../../pve/api.ts';
import type { Freeze } from '../../pve/replies/task-log.ts';
import { TaskEndedError, waitForTask, type TaskResult, type TaskWait } from '../../pve/task.ts';
import { messageOf, PveError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { formatDuration, HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import type { GuestContext } from './current-copy.ts';
import { recordUnsaved } from './reserve.ts';
import type { OperationContext } from './steps.ts';
import { stopTask } from './stop-task.ts';

const MAX_FREEZE_MS = 15 * MINUTE_MS;
/** How much longer than its limit the task is followed. Proxmox VE gives up on a VM's freeze after an hour. */
const AFTER_LIMIT_MS = 2 * HOUR_MS;

export class HungBackupError extends PveError {}

type Cause = Pick<UnsavedRecord, 'text' | 'next'>;

/** Like `waitForTask`. `freeze`: what the log shows now. Throws HungBackupError if it has stopped the task. */
export async function waitForRoutineBackup(
  context: OperationContext,
  {
    api,
    cluster,
    task,
    upid,
    freeze,
  }: {
    readonly api: PveApi;
    readonly cluster: string;
    readonly task: TaskRecord;
    readonly upid: string;
    readonly freeze: () => Freeze;
  },
  wait: TaskWait,
): Promise<TaskResult> {
  const { op, state, signal } = context;
  const { clock, limitMs } = wait;
  let unfrozenAt = clock.now();
  const whyHung = (): Cause | undefined => {
    const now = clock.now();
    if (freeze() !== 'container') unfrozenAt = now;
    // An interrupted freeze can leave the VM's file systems frozen.
    if (freeze() === 'vm') return undefined;
    if (now - Math.max(task.requestedAt, wait.progressAt?.() ?? 0) >= limitMs)
      return {
        text: `its backup on ${task.node} has exceeded its limit of ${formatDuration(limitMs)}`,
        next: `read the task's log on ${task.node}; if the backup was only slow, raise backup.timeout`,
      };
    if (now - unfrozenAt < MAX_FREEZE_MS || dataOf(op, 'backup')?.routine?.wasHealthy !== true)
      return undefined;
    if (state.read().containers[op.container]?.firstFailureAt == null) return undefined;
    return {
      text: `its backup on ${task.node} kept the container frozen for ${formatDuration(MAX_FREEZE_MS)}`,
      next: `if that happens again, set \`backup.mode: stop\` for ${op.container} in the inventory`,
    };
  };
  const stop: { cause?: Cause; isAccepted?: true } = {};
  const whileRunning = async (): Promise<void> => {
    const cause = stop.isAccepted === true ? undefined : whyHung();
    if (cause === undefined) return;
    if (stop.cause === undefined) await recordUnsaved(context, { ...cause, at: clock.now(), hasHung: true });
    stop.cause = cause;
    try {
      await stopTask(context, api, { cluster, task, upid });
      stop.isAccepted = true;
    } catch (error) {
      // The next poll repeats the request, and the alert is raised either way.
      rethrowUnlessRequestFailed(error, signal);
    }
  };
  try {
    return await waitForTask(api, upid, { ...wait, limitMs: limitMs + AFTER_LIMIT_MS, whileRunning });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    if (stop.cause === undefined) throw error;
    // The task's own error would blame an operator or a crash.
    const end = error instanceof TaskEndedError ? ', so it was stopped' : `; ${error.message}`;
    throw new HungBackupError(`${stop.cause.text}${end}`, {
      outcome: error.outcome,
      hint: stop.cause.next,
      cause: error,
    });
  }
}

/** Keeps the cause for the alert, unless the attempt has recorded a more exact one. */
export async function recordNightlyFailure(
  { state, guest, runtime }: GuestContext,
  error: unknown,
): Promise<void> {
  if (!getsNightlyBackups(guest, state.read().containers[guest.name])) return;
  await state.update(({ containers }) => {
    const record = containers[guest.name];
    if (record?.nightly === undefined) return;
    const { nightly, unsaved } = record;
    if (unsaved !== undefined && unsaved.at >= (nightly.startedAt ?? 0)) return;
    nightly.cause = plainText(messageOf(error), 300);
    nightly.fix = error instanceof TaskEndedError ? error.hint : undefined;
    if (nightly.attempts > QUIET_FAILURES || unsaved !== undefined)
      record.unsaved = failedNight(guest, nightly, runtime.clock.now());
  });
}
