/** Lets the guests of one command share the reads of their backup storages. Read-only. */

import { onceFor } from '../../util/once.ts';
import type { BackupStorageInput } from './backups.ts';

type Reads = BackupStorageInput['api'];

/** Sends each request once, and repeats its response or failure. Configs pass through, since each has one guest. */
export function sharedReads(api: Reads): Reads {
  return {
    // A listing that has timed out is repeated with a longer limit.
    backups: onceFor(api.backups, (node, storage, options) => [node, storage, options?.timeoutMs]),
    runningTasks: onceFor(api.runningTasks, (node, type) => [node, type]),
    activateStorage: onceFor(api.activateStorage, (node, storage) => [node, storage]),
    archivedConfig: api.archivedConfig,
    inspect: {
      storages: onceFor(api.inspect.storages, () => []),
      nodeTime: onceFor(api.inspect.nodeTime, (node) => [node]),
    },
  };
}
