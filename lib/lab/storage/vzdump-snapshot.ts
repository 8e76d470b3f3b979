/** The temporary snapshot of a container's backup in snapshot mode, and the locks that go with it (recorded on 9.2). */

import { changedConfig, type GuestConfig } from '../guests/config.ts';
import type { Kind } from '../guests/kind.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import type { Disk } from './storage.ts';

const NAME = 'vzdump';
/** How long the storage takes to create or remove a snapshot. */
const SNAPSHOT_MS = 1_000;

/** Creates the snapshot. The container has the backup lock both before and afterwards. */
export async function createSnapshot(world: World, worker: Worker, disk: Disk): Promise<void> {
  worker.log(`INFO: create storage snapshot '${NAME}'`);
  await world.storages.backupFaults.get(disk.vmid)?.frozen?.(worker);
  await enter(world, worker, disk, { lock: 'snapshot', parent: false, snapstate: 'prepare' });
  await worker.tidyUp(SNAPSHOT_MS);
  logVolume(world, worker, disk, 'created');
  await enter(world, worker, disk, { lock: 'backup', parent: true, snapstate: null });
}

/** Removes the snapshot, whether this backup created it or an interrupted backup left it behind. */
export async function removeSnapshot(world: World, worker: Worker, disk: Disk): Promise<void> {
  const { guests } = world;
  const { node, pid } = worker.task;
  await enter(world, worker, disk, { lock: 'snapshot-delete', parent: true, snapstate: 'delete' });
  await worker.tidyUp(SNAPSHOT_MS);
  logVolume(world, worker, disk, 'successfully removed');
  const config = guests.workerConfig(node, disk.vmid);
  const snapshots = new Map(config.snapshots);
  snapshots.delete(NAME);
  const changes = new Map([
    ['lock', 'backup'],
    ['parent', null],
  ]);
  await guests.write(node, disk.vmid, { ...changedConfig(config, changes), snapshots }, pid);
}

export function hasBackupSnapshot({ snapshots }: GuestConfig): boolean {
  return snapshots?.has(NAME) === true;
}

/** Whether a backup holds the guest's lock, by the same rule as the script in lib/shell/scripts.ts. */
export function isLockedByBackup(kind: Kind, config: GuestConfig): boolean {
  const lock = config.values.get('lock');
  if (lock !== 'snapshot' && lock !== 'snapshot-delete') return lock === 'backup';
  const others = [...(config.snapshots ?? [])].filter(([name]) => name !== NAME);
  return (
    kind === 'lxc' && hasBackupSnapshot(config) && others.every(([, { values }]) => !values.has('snapstate'))
  );
}

interface Phase {
  readonly lock: string;
  readonly parent: boolean;
  readonly snapstate: string | null;
}

async function enter(
  { core, guests }: World,
  { task: { node, pid } }: Worker,
  { vmid }: Disk,
  { lock, parent, snapstate }: Phase,
): Promise<void> {
  const config = guests.workerConfig(node, vmid);
  const taken = config.snapshots?.get(NAME) ?? {
    description: 'vzdump backup snapshot\n',
    values: new Map([
      ...[...config.values].filter(([key]) => key !== 'lock'),
      ['snaptime', String(core.seconds())],
    ]),
  };
  const snapshots = new Map(config.snapshots).set(
    NAME,
    changedConfig(taken, new Map([['snapstate', snapstate]])),
  );
  const changes = new Map([['lock', lock]]);
  if (parent) changes.set('parent', NAME);
  await guests.write(node, vmid, { ...changedConfig(config, changes), snapshots }, pid);
}

function logVolume({ storages }: World, worker: Worker, { storage, volid }: Disk, what: string): void {
  if (storages.find(storage)?.type === 'lvmthin')
    worker.log(`  Logical volume "snap_${volid.slice(storage.length + 1)}_${NAME}" ${what}.`);
}
