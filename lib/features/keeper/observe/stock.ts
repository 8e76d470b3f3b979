/** Reads a cluster's backup jobs, and the archives on its nodes' own disks. Read-only. */

import { withStorageNodes } from '../../../decide/backups/job-coverage.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { BackupStock } from '../decide/jobs.ts';

/** Throws PveError, because advice from a partial list could prune the archives that it lacks. */
export async function readBackupStock(api: PveReads, signal: AbortSignal | undefined): Promise<BackupStock> {
  const [{ guests, storages }, definitions, jobs] = await Promise.all([
    api.resources({ signal }),
    api.inspect.storages({ signal, settings: ['retention', 'nodes'] }),
    api.inspect.backupJobs({ signal }),
  ]);
  const archives: BackupStock['archives'][number][] = [];
  for (const { node, storage, active, shared, content } of storages)
    if (active && !shared && content.includes('backup'))
      for (const archive of await api.backups(node, storage, { signal })) archives.push({ ...archive, node });
  return { guests, storages, definitions, jobs: withStorageNodes(jobs, definitions), archives };
}
