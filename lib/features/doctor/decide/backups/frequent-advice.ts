/** Words the offer of the five-minute job, for `doctor` and `init`. Pure. */

import { FREQUENT_NAMESPACE, frequentStorageOf } from '../../../../model/cluster/frequent-storage.ts';
import type { StorageWith } from '../../../../model/cluster/storage.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { finding } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';
import { FREQUENT_RETENTION, type FrequentPlan, type StorageLists } from './frequent-plan.ts';
import { addStorageCommands, createNamespaceCommands } from './shared-backup-directory.ts';

export const FREQUENT_COMMAND = 'proxwarden init --frequent-backups';

const SWITCH_COST =
  "each backup of a VM to another entry of a backup server, such as the nightly one, reads the VM's whole disk, and so does the next five-minute backup";
const RUN_COST =
  'each run briefly freezes the containers, and the file systems of VMs with a guest agent. The job pauses while its node runs another backup';

export function offerFrequentBackups({ gaining }: FrequentPlan): DoctorFinding[] {
  return [...groupBy(gaining, ({ guest }) => guest.cluster)].map(([cluster, guests]) =>
    finding(
      'backup-five-minutes',
      { cluster, kind: 'cluster', name: cluster },
      `${listed(guests.map(({ guest }) => guest.name))} can be backed up every 5 minutes, which limits the data loss to about that time`,
      `add a job with a separate namespace and storage entry (${FREQUENT_RETENTION}). It saves only changes, but ${guests.some(({ at }) => at?.type === 'qemu') ? SWITCH_COST : RUN_COST}. To set it up (--print only shows the commands), run:`,
      [FREQUENT_COMMAND],
    ),
  );
}

/** The plan as labeled rows. */
export function frequentPlanRows({
  gaining,
  leftOut,
  clusters,
}: FrequentPlan): (readonly [string, string])[] {
  const jobs = clusters.flatMap(({ cluster, jobs: changes }) =>
    changes.map(({ id, isNew, params: { storage = '' } }) => {
      const where = cluster.isOnly ? '' : ` in ${cluster.name}`;
      return ['job', `${id}${where} (${isNew ? `new), writes to ${storage}` : 'existing)'}`] as const;
    }),
  );
  const names = gaining.map(({ guest }) => guest.name);
  return [
    ['guests', `${listed(names, 20)}, their copies, and guests that you create later; no standbys`],
    ...leftOut.map(({ name, why }) => ['left out', `${name}: ${why}`] as const),
    ...jobs,
    ['keeps', `${FREQUENT_RETENTION}, in a separate namespace`],
    [
      'server',
      "the storage's user needs Datastore.Prune, and the server's prune jobs must spare that namespace",
    ],
    ['mail', 'to root, only if a run fails'],
    ['cost', RUN_COST],
    ...(gaining.some(({ at }) => at?.type === 'qemu') ? [['', SWITCH_COST] as const] : []),
  ];
}

/** The commands that create the namespace and its storage entry. They need secrets that the API does not reveal. */
export function frequentStorageCommands(base: StorageWith<'location' | 'encryptionKey'>): string[] {
  return [
    ...createNamespaceCommands(base, FREQUENT_NAMESPACE),
    ...addStorageCommands(base, frequentStorageOf(base.storage), FREQUENT_NAMESPACE),
  ];
}

/** The value of a guest's `backup` key that lists the new storages, by its keys. */
export function storageListValues({
  guest,
  byCluster,
}: StorageLists): { path: string[]; storages: readonly string[] }[] {
  const home = byCluster.get(guest.cluster) ?? [];
  return [
    { path: ['backup', 'storage'], storages: home },
    ...[...byCluster]
      .filter(([, storages]) => storages.join() !== home.join())
      .map(([cluster, storages]) => ({ path: ['backup', 'storageIn', cluster], storages })),
  ];
}
