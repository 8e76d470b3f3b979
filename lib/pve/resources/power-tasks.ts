/** The client's calls that show when guests, and whole nodes, were started and stopped. */

import { isTask } from '../../model/cluster/guest-kind.ts';
import { PowerTask } from '../../model/cluster/observation.ts';
import type { Clock } from '../../util/clock.ts';
import { getOwn } from '../../util/lists.ts';
import { HOUR_MS } from '../../util/units.ts';
import type { PveApi } from '../api.ts';
import { getCall, path } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { CallOptions } from '../http/transport.ts';
import { type TaskListEntry, isSuccessStatus, taskEntries } from '../replies/guest.ts';
import { TasksReply } from '../replies/schemas.ts';

const NODE_TASKS_MAX = 10;
/** A `startall` that has ended longer ago is not worth another read. */
const RECENT_MS = HOUR_MS;
/** Hibernation counts as a stop, and its end as a start. */
const PLAIN: Readonly<Record<string, string>> = { qmsuspend: 'qmstop', qmresume: 'qmstart' };

type Methods = Pick<PveApi, 'powerTasks' | 'nodePowerTasks'>;

/** `self`: the reading token or user, as UPIDs name it. `alone`: nobody else uses it. */
export function powerTaskMethods(
  { read }: Pick<EndpointRotation, 'read'>,
  { self, alone, clock }: { readonly self: string; readonly alone: boolean; readonly clock: Clock },
): Methods {
  /** `startall` starts each guest by a separate task of root@pam. Its own log has no times. */
  async function withLastStart(startall: PowerTask, callOptions?: CallOptions): Promise<PowerTask> {
    const { node, startedAt, endedAt } = startall;
    if (endedAt !== null && clock.now() - endedAt > RECENT_MS) return startall;
    const call = getCall(`reading which guests ${node} has started`, node, path('nodes', node, 'tasks'), {
      source: 'all',
      userfilter: 'root@pam',
      since: Math.floor(startedAt / 1000),
      until: endedAt === null ? undefined : Math.ceil(endedAt / 1000),
    });
    const tasks = taskEntries(await read(call, TasksReply, callOptions), self);
    const starts = tasks.filter((task) => isTask(task, 'start')).map((task) => task.startedAt);
    return starts.length === 0 ? startall : { ...startall, lastStartAt: Math.max(...starts) };
  }

  return {
    async powerTasks(callOptions) {
      const call = getCall('reading the cluster’s task list', null, '/cluster/tasks');
      return powerTasksFrom(taskEntries(await read(call, TasksReply, callOptions), self), alone);
    },
    async nodePowerTasks(node, callOptions) {
      const lists = await Promise.all(
        ['stopall', 'startall'].map(async (typefilter) => {
          const query = { typefilter, source: 'all', limit: NODE_TASKS_MAX };
          const call = getCall(
            `reading when ${node} was shut down and started`,
            node,
            path('nodes', node, 'tasks'),
            query,
          );
          return taskEntries(await read(call, TasksReply, callOptions), self);
        }),
      );
      const tasks = powerTasksFrom(lists.flat(), alone);
      const [newest] = tasks
        .filter(({ type }) => type === 'startall')
        .toSorted((a, b) => b.startedAt - a.startedAt);
      return Promise.all(
        tasks.map(async (task) => (task === newest ? withLastStart(task, callOptions) : task)),
      );
    },
  };
}

function powerTasksFrom(entries: readonly TaskListEntry[], alone: boolean): PowerTask[] {
  return entries.flatMap((entry): PowerTask[] => {
    const type = PowerTask.shape.type.safeParse(getOwn(PLAIN, entry.type) ?? entry.type);
    if (!type.success) return [];
    const { node, id, user, startedAt, endedAt, exitstatus, ours } = entry;
    return [
      {
        node,
        type: type.data,
        vmid: /^\d{1,9}$/.test(id) ? Number(id) : null,
        user,
        startedAt,
        endedAt,
        ok: isSuccessStatus(exitstatus),
        ...(ours && alone ? { ours } : {}),
        ...(isDuringOwnBackup(entry, entries) ? { forBackup: true } : {}),
      },
    ];
  });
}

/** A backup locks its VM, so only the backup can have shut it down. A job for several guests proves nothing without its log. */
function isDuringOwnBackup(
  { type, node, id, startedAt }: TaskListEntry,
  all: readonly TaskListEntry[],
): boolean {
  return (
    type === 'qmshutdown' &&
    all.some(
      (dump) =>
        dump.type === 'vzdump' &&
        dump.node === node &&
        dump.id === id &&
        dump.startedAt <= startedAt &&
        startedAt <= (dump.endedAt ?? Infinity),
    )
  );
}
