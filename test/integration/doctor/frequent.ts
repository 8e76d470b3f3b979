/** Setups with a backup server, before and after they get the five-minute job. */

import type { BackupJobSpec, StorageSpec } from '../../../lib/lab/spec.ts';
import { rights, yaml } from './inject.ts';
import type { DoctorSetup } from './run-doctor.ts';

/** `nas` is a backup server, and `local` is LVM-thin. */
export function onBackupServer(setup: DoctorSetup): void {
  const changes: Record<string, Partial<StorageSpec>> = {
    local: { type: 'lvmthin', content: ['rootdir', 'images'] },
    nas: { type: 'pbs', server: '10.0.0.9' },
  };
  const storages = setup.world.storages.map((storage) => ({ ...storage, ...changes[storage.id] }));
  setup.world = { ...setup.world, storages };
}

/** Adds a storage on which the token has its usual role. */
export function addStorage(setup: DoctorSetup, storage: StorageSpec): void {
  setup.world = { ...setup.world, storages: [...setup.world.storages, storage] };
  rights(setup, `/storage/${storage.id}`, () => ['Datastore.Audit', 'Datastore.AllocateSpace']);
}

/** `ages`: those of each container's backups by the job, in minutes. */
export function withFrequentJob(
  setup: DoctorSetup,
  {
    ages = [2, 7],
    job = {},
  }: { readonly ages?: readonly number[]; readonly job?: Partial<BackupJobSpec> } = {},
): void {
  const storage = 'nas-frequent';
  onBackupServer(setup);
  addStorage(setup, {
    id: storage,
    type: 'pbs',
    path: '/pbs',
    content: ['backup'],
    server: '10.0.0.9',
    namespace: 'frequent',
  });
  yaml(setup, 'storage: nas', `storage: [nas, ${storage}]`);
  const { containers, jobs = [], backups = [] } = setup.world;
  const prune = { 'keep-last': 12, 'keep-hourly': 24, 'keep-daily': 7 };
  setup.world = {
    ...setup.world,
    jobs: [...jobs, { id: 'proxwarden-frequent', storage, schedule: '*/5', prune, ...job }],
    backups: [
      ...backups,
      ...containers.flatMap(({ vmid }) => ages.map((age) => ({ vmid, storage, ageSeconds: age * 60 }))),
    ],
  };
}
