/**
 * Watches the free space during a backup to a node's own disk, and stops the backup before it reaches the reserve.
 * Proxmox VE does not: it fills the disk, and then writes to /etc/pve hang on that node.
 */

import { accountOf } from '../../decide/space/account.ts';
import { taskName, type TaskRecord } from '../../model/operation.ts';
import { onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import type { PveApi } from '../../pve/api.ts';
import type { Freeze } from '../../pve/replies/task-log.ts';
import { TaskEndedError } from '../../pve/task.ts';
import { DeadlineError, withDeadline } from '../../util/clock.ts';
import {
  messageOf,
  PveError,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
} from '../../util/errors.ts';
import { measureByShell } from './node-storage.ts';
import { refuseBackup, type Space } from './reserve.ts';
import type { OperationContext } from './steps.ts';
import { stopTask } from './stop-task.ts';

/** The next read comes before even a very fast backup could reach the stop level. */
const FASTEST_BYTES_PER_MS = (4 * 1024 ** 3) / 1000;
/** Without a reading, a backup continues until it would have reached that level at this rate. */
const BLIND_BYTES_PER_MS = 1_000_000;
const POLL_MIN_MS = 250;
const POLL_MAX_MS = 10_000;
const RETRY_MS = 1_000;
/** The margin above the reserve outlasts the shortest limit of a read. */
const READ_MIN_MS = 2_000;
const READ_MAX_MS = 10_000;

interface Backup {
  readonly api: PveApi;
  readonly cluster: string;
  readonly task: TaskRecord;
  readonly upid: string;
  readonly freeze: () => Freeze;
}

interface Watched extends Backup, Space {
  readonly storage: string;
  /** The endpoint for a request after that many failures in a row; undefined: the current one. */
  readonly via: (failures: number) => string | undefined;
}

/** `unread`: why the free space is unknown; null: it has reached the stop level. */
interface Stop {
  readonly unread: string | null;
  /** The pool as it would be without this backup, since its guests write too. */
  readonly pool?: Space['pool'];
}

interface Reading {
  readonly total: number;
  readonly used: number;
  readonly isOfApi: boolean;
}

/** Returns the result of `ended`, the wait for a task. If its journal has a stop level, that is watched meanwhile. */
export async function withReserveWatch<T>(
  context: OperationContext,
  backup: Backup,
  ended: Promise<T>,
): Promise<T> {
  const { api, cluster, task } = backup;
  const { space, storage, node, vmid } = task;
  if (space === undefined || storage === undefined) return ended;
  const over = new AbortController();
  const signal = AbortSignal.any([over.signal, ...(context.signal === undefined ? [] : [context.signal])]);
  const stops: Stop[] = [];
  // The node's own endpoint works even if another node fails, and quorum with it.
  let own: string | undefined;
  const findOwn = async (endpoint: string): Promise<void> => {
    if ((await api.endpointView(endpoint, { signal })).node === node) own = endpoint;
  };
  const watch = async (watched: Watched): Promise<void> => {
    stops.push(await untilReserve(context, watched, signal));
    await stopBackup(context, watched, signal);
  };
  const via = (failures: number): string | undefined => (failures % 2 === 0 ? own : undefined);
  try {
    const [result] = await Promise.all([
      ended.finally(() => over.abort()),
      Promise.all([watch({ ...backup, ...space, storage, via }), ...api.endpoints.map(findOwn)]).catch(
        (error: unknown) => {
          if (!signal.aborted) throw error;
        },
      ),
    ]);
    return result;
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    const [stop] = stops;
    // Unless the task has ended, the node has probably failed, which is also why its storage cannot be read.
    if (stop === undefined || (stop.unread !== null && !(error instanceof TaskEndedError))) throw error;
    const { text, next } =
      stop.unread === null
        ? await refuseBackup(
            context,
            { cluster, node, storage, vmid },
            { ...space, pool: stop.pool ?? space.pool },
          )
        : {
            text: `the free space of ${storage} cannot be read (${stop.unread})`,
            next: toRun(onNode(node, shellStep('pvesm status', 'none'))),
          };
    throw new PveError(`the ${taskName(task)} was stopped: ${text}`, {
      outcome: error.outcome,
      hint: next,
      cause: error,
    });
  }
}

/** Polls the storage and its pool until the backup has to be stopped. A slow reading of one does not delay the other. */
async function untilReserve(context: OperationContext, watched: Watched, outer: AbortSignal): Promise<Stop> {
  const { clock } = context.runtime;
  const { task, storage, floor, free: freeBefore, pool, direct, freeze } = watched;
  const over = new AbortController();
  const signal = AbortSignal.any([over.signal, outer]);
  let free = freeBefore;
  // A stop could leave a VM frozen, and its backup writes nothing meanwhile.
  const isBelow = (margin: number): boolean => margin < 0 && freeze() !== 'vm';
  const watchStorage = async (): Promise<Stop> => {
    const read = freeSpaceReader(context, watched, storage, direct && { ...direct, pool: undefined });
    let safeUntil = task.requestedAt + (free - floor) / BLIND_BYTES_PER_MS;
    for (;;) {
      const reading = await read(clamp(safeUntil - clock.now(), READ_MIN_MS, READ_MAX_MS), signal);
      if ('unread' in reading) {
        // Next to nothing is written during a freeze, and a task that is killed then leaves its guest frozen.
        if (clock.now() >= safeUntil && freeze() === null) return reading;
        await clock.sleep(RETRY_MS, signal);
        continue;
      }
      ({ free } = reading);
      if (isBelow(free - floor)) return { unread: null };
      safeUntil = clock.now() + (free - floor) / BLIND_BYTES_PER_MS;
      await clock.sleep(clamp((free - floor) / FASTEST_BYTES_PER_MS, POLL_MIN_MS, POLL_MAX_MS), signal);
    }
  };
  // The storage's floor already allows for the pool as it was, so a failed reading of the pool stops nothing.
  const watchPool = async (before: NonNullable<Space['pool']>): Promise<Stop> => {
    const read = freeSpaceReader(context, watched, before.isListed ? before.name : undefined, direct);
    for (;;) {
      const reading = await read(READ_MAX_MS, signal);
      const margin = 'free' in reading ? reading.free - before.floor : 0;
      const withoutBackup = before.floor + margin + freeBefore - free;
      if (isBelow(margin))
        return { unread: null, pool: { ...before, free: Math.min(before.free, withoutBackup) } };
      await clock.sleep(clamp(margin / FASTEST_BYTES_PER_MS, RETRY_MS, POLL_MAX_MS), signal);
    }
  };
  const hasPool = pool !== undefined && (pool.isListed || direct !== undefined);
  return Promise.race([watchStorage(), ...(hasPool ? [watchPool(pool)] : [])]).finally(() => over.abort());
}

/**
 * Reads through the root shell at `direct`, or else through the API's storage `id`. After a failure it asks both, until
 * the shell responds first again.
 */
function freeSpaceReader(
  context: OperationContext,
  { api, cluster, task: { node }, via }: Watched,
  id: string | undefined,
  direct: Space['direct'],
): (
  limitMs: number,
  signal: AbortSignal,
) => Promise<{ readonly free: number } | { readonly unread: string }> {
  let [failures, needsApi] = [0, direct === undefined];
  const byShell = async (at: NonNullable<typeof direct>, signal: AbortSignal): Promise<Reading> => ({
    ...(await measureByShell({ ...context, signal }, { cluster, node }, at)),
    isOfApi: false,
  });
  const byApi = async (storage: string, signal: AbortSignal): Promise<Reading> => {
    const status = await api.storageStatus(node, storage, { signal, via: via(failures) });
    if (status === null) throw new PveError('it is not active', { outcome: 'refused' });
    return { ...status, isOfApi: true };
  };
  return async (limitMs, signal) => {
    try {
      const reading = await withDeadline(context.runtime.clock, limitMs, signal, (limited) =>
        Promise.any([
          ...(direct === undefined ? [] : [byShell(direct, limited)]),
          ...(needsApi && id !== undefined ? [byApi(id, limited)] : []),
        ]),
      );
      [failures, needsApi] = [0, reading.isOfApi];
      return { free: accountOf(reading).free };
    } catch (error) {
      const causes: unknown[] = error instanceof AggregateError ? error.errors : [error];
      for (const cause of causes)
        if (!(cause instanceof DeadlineError)) rethrowUnlessStepFailed(cause, signal);
      [failures, needsApi] = [failures + 1, true];
      return { unread: causes.map(messageOf).join('; ') };
    }
  };
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most);
}

/** Repeats the request until it is accepted or the task ends, which is safe. */
async function stopBackup(context: OperationContext, watched: Watched, signal: AbortSignal): Promise<void> {
  const [{ runtime, reporter, op }, { api, task, upid, storage, via }] = [context, watched];
  for (let failures = 0; ; failures += 1) {
    try {
      if (task.owner !== undefined) return await stopTask({ ...context, signal }, api, watched);
      return await api.stopTask(upid, { signal, timeoutMs: READ_MAX_MS, via: via(failures) });
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      const text = `cannot stop the ${taskName(task)}, which may fill ${storage}: ${messageOf(error)}`;
      // If the node is unreachable, the wait for the task reports that.
      if (failures === 0 && error.outcome === 'refused')
        reporter.report({ kind: 'note', level: 'warn', container: op.container, text });
    }
    await runtime.clock.sleep(RETRY_MS, signal);
  }
}
