/** The temporary snapshot of a container's backup in snapshot mode, and the locks that go with it (recorded on 9.2). */

import { changedConfig, type GuestConfig } from '../guests/config.ts';
import type { Kind } from '../guests/kind.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import type { Disk } from './storage.ts';
import { BackupFailure } from './vzdump-write.ts';

const NAME = 'vzdump';
/** How long the storage takes to create or remove a snapshot. */
const SNAPSHOT_MS = 1_000;

/**
 * The freeze of a container, which a fault may prolong. A worker that is killed meanwhile leaves it frozen, and `pct
 * unlock` does not change that (measured on 9.2). The short freeze of a healthy backup fails no check.
 */
export async function whileFrozen(
  { guests, storages }: World,
  worker: Worker,
  vmid: number,
  ms: number,
): Promise<void> {
  const { node, ended } = worker.task;
  let isFrozen = true;
  void ended.then(() => isFrozen && guests.setFrozen(node, vmid, true));
  try {
    await storages.backupFaults.get(vmid)?.frozen?.(worker);
    if (ms > 0) await worker.tidyUp(ms);
  } finally {
    isFrozen = false;
    guests.setFrozen(node, vmid, false);
  }
}

/** Creates the snapshot. The container has the backup lock both before and afterwards. */
export async function createSnapshot(world: World, worker: Worker, disk: Disk): Promise<void> {
  worker.log(`INFO: create storage snapshot '${NAME}'`);
  await enter(world, worker, disk, { lock: 'snapshot', parent: false, snapstate: 'prepare' });
  try {
    await whileFrozen(world, worker, disk.vmid, SNAPSHOT_MS);
  } catch (error) {
    await removeSnapshot(world, worker, disk);
    throw error;
  }
  if (world.storages.leftSnapshots.has(disk.volid)) {
    await dropEntry(world, worker, disk);
    const volume = volumeOf(disk);
    throw new BackupFailure(
      `lvcreate snapshot 'pve/${volume}' error:   Logical Volume "${volume}" already exists in volume group "pve"`,
    );
  }
  logVolume(world, worker, disk, 'created');
  await enter(world, worker, disk, { lock: 'backup', parent: true, snapstate: null });
}

/** Removes the snapshot, whether this backup created it or an interrupted backup left it behind. */
export async function removeSnapshot(world: World, worker: Worker, disk: Disk): Promise<void> {
  await enter(world, worker, disk, { lock: 'snapshot-delete', parent: true, snapstate: 'delete' });
  await worker.tidyUp(SNAPSHOT_MS);
  logVolume(world, worker, disk, 'successfully removed');
  await dropEntry(world, worker, disk);
}

async function dropEntry({ guests }: World, { task: { node, pid } }: Worker, disk: Disk): Promise<void> {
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

function volumeOf({ storage, volid }: Disk): string {
  return `snap_${volid.slice(storage.length + 1)}_${NAME}`;
}

function logVolume({ storages }: World, worker: Worker, disk: Disk, what: string): void {
  if (storages.find(disk.storage)?.type === 'lvmthin')
    worker.log(`  Logical volume "${volumeOf(disk)}" ${what}.`);
}
