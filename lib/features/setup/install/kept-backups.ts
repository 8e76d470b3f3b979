/** Names the backup jobs and storages of `init` that `uninstall --cluster` keeps, because backups depend on them. */

import { FREQUENT_NAMESPACE, isFrequentStorage } from '../../../model/cluster/frequent-storage.ts';
import type { PveReads } from '../../../pve/api.ts';
import { isFrequentJobId } from '../../doctor/decide/backups/frequent-plan.ts';
import { isCreatedByInit } from './backup-job.ts';

/** Throws PveError. */
export async function keptBackupsText({ inspect }: PveReads, signal: AbortSignal): Promise<string[]> {
  const [jobs, storages] = await Promise.all([inspect.backupJobs({ signal }), inspect.storages({ signal })]);
  return [
    ...jobs
      .filter((job) => isCreatedByInit(job) || isFrequentJobId(job.id))
      .map(
        ({ id }) =>
          `The backup job ${id} is kept, because it backs up your guests. To delete it, run \`pvesh delete /cluster/backup/${id}\` on a node.`,
      ),
    ...storages
      .filter(({ storage, type }) => type === 'pbs' && isFrequentStorage(storage))
      .map(
        ({ storage }) =>
          `The storage ${storage} is kept, because it contains backups. To remove it, run \`pvesm remove ${storage}\` on a node, and delete the namespace ${FREQUENT_NAMESPACE} on the backup server.`,
      ),
  ];
}
