/** Checks that no other cluster or stand-alone node prunes a cluster's backups. Pure. */

import { listed } from '../../../../util/text.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';
import {
  addStorageCommands,
  conflictsOf,
  conflictText,
  createNamespaceCommands,
  dedicatedStorageId,
} from './shared-backup-directory.ts';

export function checkSharedDirectories({ clusters }: DoctorContext): DoctorFinding[] {
  const all = clusters.flatMap(({ facts }) => facts.directories ?? []);
  return all.flatMap((own) => {
    const conflicts = conflictsOf(own, all);
    if (conflicts.length === 0) return [];
    const { cluster, storage, jobs } = own;
    const others = conflicts.map(({ other }) => other);
    const id = dedicatedStorageId(own);
    const kind = storage.type === 'pbs' ? 'namespace' : 'directory';
    return [
      finding(
        'backup-directory-shared',
        { cluster, kind: 'storage', name: storage.storage },
        conflictText(own, conflicts),
        `use a separate ${kind} for each. Run the commands below on ${cluster}; for failovers they also add the storage of ${listed(others.map((other) => other.cluster))}. Set backup.storage to [${[id, ...others.map(dedicatedStorageId)].join(', ')}] for ${cluster} and remove backup.storageIn. When you have done this for each, run \`proxwarden init --rights --cluster ${cluster}\` and \`proxwarden backup\``,
        [
          ...createNamespaceCommands(storage, cluster),
          ...[own, ...others].flatMap((directory) =>
            addStorageCommands(storage, dedicatedStorageId(directory), directory.cluster),
          ),
          ...jobs.map((job) => `pvesh set /cluster/backup/${job} --storage ${id}`),
        ],
      ),
    ];
  });
}
