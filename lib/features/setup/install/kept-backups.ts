/** Names the backup jobs and storages of `init` that `uninstall --cluster` keeps, because backups depend on them. */

import { isCreatedByInit } from '../../../decide/backups/job-coverage.ts';
import { FREQUENT_NAMESPACE, isFrequentStorage } from '../../../model/cluster/frequent-storage.ts';
import type { PveReads } from '../../../pve/api.ts';
import { orUnknown } from '../../../util/errors.ts';
import { counted } from '../../../util/text.ts';
import { formatSize } from '../../../util/units.ts';
import { isFrequentJobId } from '../../doctor/decide/backups/frequent-plan.ts';
import { isKeeperStorage } from '../../keeper/decide/layout.ts';

/** Throws PveError. */
export async function keptBackupsText(api: PveReads, signal: AbortSignal): Promise<string[]> {
  const { inspect } = api;
  const [jobs, storages] = await Promise.all([
    inspect.backupJobs({ signal }),
    inspect.storages({ signal, settings: [] }),
  ]);
  return [
    ...jobs
      .filter((job) => isCreatedByInit(job) || isFrequentJobId(job.id))
      .map(
        ({ id, enabled }) =>
          `The backup job ${id} is kept, ${enabled ? 'because it backs up your guests' : 'but disabled'}. To delete it, run \`pvesh delete /cluster/backup/${id}\` on a node.`,
      ),
    ...storages
      .filter(({ storage, type }) => type === 'pbs' && isFrequentStorage(storage))
      .map(
        ({ storage }) =>
          `The storage ${storage} is kept, because it contains backups. To remove it, run \`pvesm remove ${storage}\` on a node, and delete the namespace ${FREQUENT_NAMESPACE} on the backup server.`,
      ),
    ...(await Promise.all(
      storages.filter(isKeeperStorage).map(({ storage }) => keeperStorageText(api, storage, signal)),
    )),
  ];
}

async function keeperStorageText(api: PveReads, storage: string, signal: AbortSignal): Promise<string> {
  const node = (await api.resources({ signal })).storages.find((each) => each.storage === storage)?.node;
  const [definition] =
    (await orUnknown(api.inspect.storages({ signal, settings: ['location'], only: storage }), signal)) ?? [];
  const archives =
    node === undefined ? undefined : await orUnknown(api.backups(node, storage, { signal }), signal);
  const content =
    archives === undefined
      ? 'its archives, which cannot be listed now'
      : `${counted(archives.length, 'archive')} (${formatSize(archives.reduce((sum, { size }) => sum + size, 0))})`;
  return `The storage ${storage} is kept with ${content}, and receives no new copies. To remove it, run \`pvesm remove ${storage}\`, and delete ${definition?.location.path ?? 'its directory'} on ${node ?? 'its node'}.`;
}
