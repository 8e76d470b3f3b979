/** The client's calls that show when guests, and whole nodes, were started and stopped. */

import { PowerTask } from '../../model/cluster/observation.ts';
import { getOwn } from '../../util/lists.ts';
import type { PveApi } from '../api.ts';
import { getCall, path } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { type TaskListEntry, isSuccessStatus, taskEntries } from '../replies/guest.ts';
import { TasksReply } from '../replies/schemas.ts';

const NODE_TASKS_MAX = 10;
/** Hibernation counts as a stop. The last observation is stored, and older versions can't read these task types. */
const PLAIN: Readonly<Record<string, string>> = { qmsuspend: 'qmstop', qmresume: 'qmstart' };

type Methods = Pick<PveApi, 'powerTasks' | 'nodePowerTasks'>;

/** `self`: the reading token or user, as UPIDs name it. `alone`: nobody else uses it. */
export function powerTaskMethods(
  { read }: Pick<EndpointRotation, 'read'>,
  { self, alone }: { readonly self: string; readonly alone: boolean },
): Methods {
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
      return powerTasksFrom(lists.flat(), alone);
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
      },
    ];
  });
}
