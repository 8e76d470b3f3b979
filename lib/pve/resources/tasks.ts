/** The client's calls about tasks: their status, their logs, and lists of them. */

import * as z from 'zod';
import { InputError } from '../../util/errors.ts';
import type { PveApi } from '../api.ts';
import { getCall, path, stopTaskCall } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { taskEntries } from '../replies/guest.ts';
import { TaskLogReply, TasksReply, TaskStatusReply } from '../replies/schemas.ts';
import { parseUpid } from '../replies/upid.ts';

const LOG_PAGE = 500;
const LOG_PAGES_MAX = 20;
const TASKS_MAX = 200;
/** More than a node keeps. */
const ALL_TASKS = 5_000;

export type TaskMethods = Pick<PveApi, 'taskStatus' | 'taskLog' | 'tasks' | 'stopTask'>;

/** `self`: the reading token or user, as UPIDs name it. */
export function taskMethods(
  { read, write }: Pick<EndpointRotation, 'read' | 'write'>,
  self: string,
): TaskMethods {
  return {
    async stopTask(upid, options) {
      await write(stopTaskCall(nodeOf(upid), upid), z.unknown(), options);
    },
    async taskStatus(upid, options) {
      const node = nodeOf(upid);
      const call = getCall(
        `reading the state of a task on ${node}`,
        node,
        path('nodes', node, 'tasks', upid, 'status'),
      );
      const reply = await read(call, TaskStatusReply, options);
      const running = reply.status === 'running';
      return { upid, node, running, exitstatus: running ? null : (reply.exitstatus ?? 'unexpected status') };
    },
    async taskLog(upid, options = {}) {
      const node = nodeOf(upid);
      const lines: string[] = [];
      for (let page = 0; page < LOG_PAGES_MAX; page++) {
        const start = (options.start ?? 0) + lines.length;
        const url = path('nodes', node, 'tasks', upid, 'log');
        const call = getCall(`reading the log of a task on ${node}`, node, url, { start, limit: LOG_PAGE });
        const reply = await read(call, TaskLogReply, options);
        if (!Array.isArray(reply)) break;
        lines.push(...reply.map((line) => line.t ?? ''));
        if (reply.length < LOG_PAGE) break;
      }
      // PVE's response for an empty log, and beyond the end of one.
      return lines.length === 1 && lines[0] === 'no content' ? [] : lines;
    },
    async tasks(node, filter, options) {
      const call = (limit: number): ReturnType<typeof getCall> =>
        getCall(
          `reading the tasks ${filter.vmid === undefined ? '' : `of guest ${filter.vmid} `}on ${node}`,
          node,
          path('nodes', node, 'tasks'),
          {
            vmid: filter.vmid,
            since: Math.floor(filter.since / 1000),
            typefilter: filter.type,
            source: 'all',
            limit,
          },
        );
      const newest = await read(call(TASKS_MAX), TasksReply, options);
      // A five-minute job fills that page in 17 hours, and would hide the guest's last start or stop.
      const isCutOff = newest.length >= TASKS_MAX && filter.type === undefined;
      return taskEntries(isCutOff ? await read(call(ALL_TASKS), TasksReply, options) : newest, self);
    },
  };
}

function nodeOf(upid: string): string {
  const parsed = parseUpid(upid);
  if (parsed === null) throw new InputError(`${JSON.stringify(upid)} is not a UPID`);
  return parsed.node;
}
