/** The client's calls about storages: their content, the tasks that write to them now, and deletions. */

import * as z from 'zod';
import { generalContent } from '../../model/cluster/guest-kind.ts';
import { isVolid } from '../../model/cluster/volid.ts';
import type { PveApi } from '../api.ts';
import { deleteBackupCall, getCall, noteCall, path, protectCall } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { backupViews, taskEntries } from '../replies/guest.ts';
import {
  ContentReply,
  DeletedReply,
  StorageStatusReply,
  TasksReply,
  VolumesReply,
} from '../replies/schemas.ts';

const RUNNING_MAX = 200;

type Methods = Pick<
  PveApi,
  | 'storageStatus'
  | 'activateStorage'
  | 'volumes'
  | 'backups'
  | 'protectBackup'
  | 'noteBackup'
  | 'deleteBackup'
  | 'runningTasks'
>;

/** `self`: the reading token or user, as UPIDs name it. */
export function storageMethods(
  cluster: string,
  { read, write }: Pick<EndpointRotation, 'read' | 'write'>,
  self: string,
): Methods {
  return {
    async storageStatus(node, storage, callOptions) {
      const url = path('nodes', node, 'storage', storage, 'status');
      const call = getCall(`reading the free space of ${storage} on ${node}`, node, url);
      const { active, type, total, used } = await read(call, StorageStatusReply, callOptions);
      return active && total > 0 ? { type, total, used } : null;
    },
    /** Backup storages have few snippets or none, so listing those costs only the activation. */
    async activateStorage(node, storage, callOptions) {
      const url = path('nodes', node, 'storage', storage, 'content');
      const call = getCall(`activating ${storage} on ${node}`, node, url, { content: 'snippets' });
      await read(call, z.unknown(), callOptions);
    },
    /**
     * `content` is not set: an orphan counts as `images`, or as `rootdir` while a config of its vmid names it elsewhere
     * (recordings 10, 13).
     */
    async volumes(node, storage, vmid, callOptions) {
      const url = path('nodes', node, 'storage', storage, 'content');
      const call = getCall(`listing the disks of vmid ${vmid} on ${storage}`, node, url, { vmid });
      const reply = await read(call, VolumesReply, callOptions);
      return reply
        .filter(({ volid }) => isVolid(volid))
        .filter(
          (entry) =>
            (entry.vmid ?? vmid) === vmid && ['images', 'rootdir'].includes(generalContent(entry.content)),
        )
        .map(({ volid, size = 0, ctime }) => ({
          node,
          storage,
          volid,
          vmid,
          size,
          at: ctime === undefined ? null : ctime * 1000,
        }));
    },
    async backups(node, storage, callOptions) {
      const url = path('nodes', node, 'storage', storage, 'content');
      const query = { content: 'backup', vmid: callOptions?.vmid };
      const call = getCall(`listing the backups on ${storage}`, node, url, query);
      return backupViews({ cluster, storage }, await read(call, ContentReply, callOptions));
    },
    async protectBackup(node, volid, on, callOptions) {
      await write(protectCall(node, volid, on), z.unknown(), callOptions);
    },
    async noteBackup(node, volid, notes, callOptions) {
      await write(noteCall(node, volid, notes), z.unknown(), callOptions);
    },
    deleteBackup: async (node, volid, callOptions) =>
      (await write(deleteBackupCall(node, volid), DeletedReply, callOptions)) ?? null,
    async runningTasks(node, type, callOptions) {
      const url = path('nodes', node, 'tasks');
      const query = { typefilter: type ?? undefined, source: 'active', limit: RUNNING_MAX };
      const call = getCall(`reading the running tasks of ${node}`, node, url, query);
      // The list also has tasks that have just ended.
      const tasks = taskEntries(await read(call, TasksReply, callOptions), self);
      return tasks.filter((task) => task.endedAt === null);
    },
  };
}
