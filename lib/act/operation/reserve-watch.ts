/**
 * Watches the free space during a backup to a node's own disk, and stops the backup before it reaches the reserve.
 * Proxmox VE does not: it fills the disk, and then writes to /etc/pve hang on that node.
 */

import { taskName, type TaskRecord } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import type { Freeze } from '../../pve/replies/task-log.ts';
import { DeadlineError, withDeadline } from '../../util/clock.ts';
import { messageOf, PveError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { refuseBackup, type Space } from './reserve.ts';
import type { OperationContext } from './steps.ts';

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
    // If the result is unknown, the node has probably failed, which is also why its storage cannot be read.
    if (stop === undefined || (stop.unread !== null && error.outcome === 'unknown')) throw error;
    const { text, next } =
      stop.unread === null
        ? await refuseBackup(
            context,
            { cluster, node, storage, vmid },
            { ...space, pool: stop.pool ?? space.pool },
          )
        : {
            text: `the free space of ${storage} cannot be read (${stop.unread})`,
            next: `run \`pvesm status\` on ${node}`,
          };
    throw new PveError(`the ${taskName(task)} was stopped: ${text}`, {
      outcome: error.outcome,
      hint: next,
      cause: error,
    });
  }
}

/** Polls the storage until the backup has to be stopped. */
async function untilReserve(
  { runtime: { clock } }: OperationContext,
  { api, task, storage, floor, free: freeBefore, pool, via, freeze }: Watched,
  signal: AbortSignal,
): Promise<Stop> {
  let [safeUntil, failures] = [task.requestedAt + (freeBefore - floor) / BLIND_BYTES_PER_MS, 0];
  // A backup writes nothing during a VM's freeze, and a stop could leave the VM frozen.
  const mayStop = (): boolean => freeze() !== 'vm';
  for (;;) {
    let pauseMs = RETRY_MS;
    try {
      const endpoint = via(failures);
      const limitMs = clamp(safeUntil - clock.now(), READ_MIN_MS, READ_MAX_MS);
      const freeOn = async (id: string): Promise<number> => {
        const status = await withDeadline(clock, limitMs, signal, (limited) =>
          api.storageStatus(task.node, id, { signal: limited, via: endpoint }),
        );
        if (status === null) throw new PveError('it is not active', { outcome: 'refused' });
        return status.total - status.used;
      };
      const [free, inPool] = await Promise.all([
        freeOn(storage),
        pool?.isListed === true ? freeOn(pool.name) : Infinity,
      ]);
      const margin = Math.min(free - floor, inPool - (pool?.floor ?? 0));
      if (margin < 0 && mayStop())
        return {
          unread: null,
          pool: pool && { ...pool, free: Math.min(pool.free, inPool + freeBefore - free) },
        };
      [safeUntil, failures] = [clock.now() + margin / BLIND_BYTES_PER_MS, 0];
      pauseMs = clamp(margin / FASTEST_BYTES_PER_MS, POLL_MIN_MS, POLL_MAX_MS);
    } catch (error) {
      if (!(error instanceof DeadlineError)) rethrowUnlessRequestFailed(error, signal);
      if (clock.now() >= safeUntil && mayStop()) return { unread: messageOf(error) };
      failures += 1;
    }
    await clock.sleep(pauseMs, signal);
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most);
}

/** Repeats the request until it is accepted or the task ends, which is safe. */
async function stopBackup(
  { runtime, reporter, op }: OperationContext,
  { api, task, upid, storage, via }: Watched,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 0; ; failures += 1) {
    try {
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
