/** Setups with a backup server, before and after they get the five-minute job. */

import type { BackupJobSpec, StorageSpec } from '../../../lib/lab/spec.ts';
import type { Patient } from './clinic.ts';
import { rights, yaml } from './plants.ts';

/** `nas` is a backup server, and `local` is LVM-thin. */
export function onBackupServer(patient: Patient): void {
  const changes: Record<string, Partial<StorageSpec>> = {
    local: { type: 'lvmthin', content: ['rootdir', 'images'] },
    nas: { type: 'pbs', server: '10.0.0.9' },
  };
  const storages = patient.world.storages.map((storage) => ({ ...storage, ...changes[storage.id] }));
  patient.world = { ...patient.world, storages };
}

/** Adds a storage on which the token has its usual role. */
export function addStorage(patient: Patient, storage: StorageSpec): void {
  patient.world = { ...patient.world, storages: [...patient.world.storages, storage] };
  rights(patient, `/storage/${storage.id}`, () => ['Datastore.Audit', 'Datastore.AllocateSpace']);
}

/** `ages`: those of each container's backups by the job, in minutes. */
export function withFrequentJob(
  patient: Patient,
  {
    ages = [2, 7],
    job = {},
  }: { readonly ages?: readonly number[]; readonly job?: Partial<BackupJobSpec> } = {},
): void {
  const storage = 'nas-frequent';
  onBackupServer(patient);
  addStorage(patient, {
    id: storage,
    type: 'pbs',
    path: '/pbs',
    content: ['backup'],
    server: '10.0.0.9',
    namespace: 'frequent',
  });
  yaml(patient, 'storage: nas', `storage: [nas, ${storage}]`);
  const { containers, jobs = [], backups = [] } = patient.world;
  const prune = { 'keep-last': 12, 'keep-hourly': 24, 'keep-daily': 7 };
  patient.world = {
    ...patient.world,
    jobs: [...jobs, { id: 'proxwarden-frequent', storage, schedule: '*/5', prune, ...job }],
    backups: [
      ...backups,
      ...containers.flatMap(({ vmid }) => ages.map((age) => ({ vmid, storage, ageSeconds: age * 60 }))),
    ],
  };
}
