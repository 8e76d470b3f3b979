import { parseProperties } from '../guests/config.ts';
import { TaskAborted } from '../tasks.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { hasSnapshots, isPbs } from './types.ts';
import { createSnapshot, hasBackupSnapshot, removeSnapshot, whileFrozen } from './vzdump-snapshot.ts';
import {
  BackupFailure,
  tempDirectory,
  throughput,
  unlock,
  writeFile,
  writeSnapshot,
} from './vzdump-write.ts';
import type { BackupOf } from './vzdump.ts';

/** Backs up one container. */
export async function backUpLxc(
  world: World,
  worker: Worker,
  { node, vmid, at, storage, request }: BackupOf,
): Promise<void> {
  const { cfs, guests, core, storages, spec } = world;
  const { pid } = worker.task;
  const running = guests.copy(node, vmid) !== undefined;
  const before = guests.workerConfig(node, vmid);
  worker.log(`INFO: status = ${running ? 'running' : 'stopped'}`);
  const lock = before.values.get('lock');
  if (lock !== undefined) throw new BackupFailure(`CT is locked (${lock})`);
  const volid = parseProperties(before.values.get('rootfs') ?? '').get('') ?? '';
  const disk = storages.disk(volid, node);
  const snapshots = disk !== undefined && hasSnapshots(storages.find(disk.storage) ?? storage);
  const hostname = before.values.get('hostname') ?? `CT${vmid}`;
  await guests.setLock(node, vmid, 'backup', pid);
  const config = cfs.read(node, vmid) ?? '';
  let mode = running ? request.mode : 'stop';
  let stopped = false;
  let hasSnapshot = false;
  const describe = (): void => {
    worker.log(`INFO: CT Name: ${hostname}`);
    worker.log("INFO: including mount point rootfs ('/') in backup");
  };
  try {
    if (mode === 'snapshot') describe();
    if (mode === 'snapshot' && snapshots && hasBackupSnapshot(before)) {
      worker.log('INFO: found old vzdump snapshot (force removal)');
      await removeSnapshot(world, worker, disk);
    }
    if (mode === 'snapshot' && !snapshots) {
      worker.log('INFO: mode failure - some volumes do not support snapshots');
      worker.log("INFO: trying 'suspend' mode instead");
      mode = 'suspend';
    }
    worker.log(`INFO: backup mode: ${mode}`);
    if (request.bwlimit > 0) worker.log(`INFO: bandwidth limit: ${request.bwlimit} KiB/s`);
    worker.log('INFO: ionice priority: 7');
    if (mode !== 'snapshot') describe();
    if (disk === undefined) throw new BackupFailure(`volume '${volid}' does not exist`);
    // The backup of a stopped container mounts its volumes. The delay of that mount is not simulated.
    if (!running) guests.starts.mounted(node, vmid);
    const seconds = Math.max(0.5, disk.content.usedMiB / throughput(spec.throughputMiB, request.bwlimit));
    if (mode === 'snapshot') {
      await createSnapshot(world, worker, disk);
      hasSnapshot = true;
    }
    if (mode === 'stop' && running) {
      worker.log('INFO: stopping virtual guest');
      await worker.sleep(1_000);
      guests.ended(node, vmid, 'stopped for its backup');
      stopped = true;
    }
    if (mode === 'suspend') {
      const dump = chooseTempDirectory(world, worker, { node, vmid, at, storage, request });
      const root = `/proc/${guests.copy(node, vmid)?.pid ?? 0}/root/`;
      worker.log(`INFO: starting first sync ${root} to ${dump}`);
      await worker.sleep(seconds * 500).catch((error: unknown) => {
        throw error instanceof TaskAborted
          ? new BackupFailure(interruptedRsync(request.bwlimit, root, dump), true)
          : error;
      });
      worker.log(
        `INFO: first sync finished - transferred ${disk.content.usedMiB.toFixed(2)}M bytes in ${Math.round(seconds / 2)}s`,
      );
      worker.log('INFO: suspending guest');
      await whileFrozen(world, worker, vmid, 0);
      worker.log(`INFO: starting final sync ${root} to ${dump}`);
      worker.log('INFO: final sync finished - transferred 0 bytes in 0s');
      worker.log('INFO: resuming guest');
      worker.log('INFO: guest is online again after <1 seconds');
    }
    const job = { node, vmid, hostname, at, storage, seconds, disk, mode, request, config };
    if (isPbs(storage)) await writeSnapshot(world, worker, job);
    else await writeFile(world, worker, job);
  } finally {
    // Not reached after a power loss, because a killed worker does not clean up.
    if (hasSnapshot && disk !== undefined) {
      worker.log("INFO: cleanup temporary 'vzdump' snapshot");
      await removeSnapshot(world, worker, disk);
    }
    if (stopped) {
      worker.log('INFO: restarting vm');
      guests.began(node, vmid, 'started again after its backup');
      worker.log(
        `INFO: guest is online again after ${Math.max(1, Math.round(core.since(at) / 1000))} seconds`,
      );
    }
    await unlock(world, worker, node, vmid);
  }
}

/** From Proxmox's source; unmeasured. */
function chooseTempDirectory(
  { spec, storages }: World,
  worker: Worker,
  { node, vmid, at, storage, request }: BackupOf,
): string {
  const tmpdir = request.tmpdir ?? spec.nodes.find(({ name }) => name === node)?.tmpdir;
  if (storage.type === 'nfs' && (tmpdir?.startsWith(`/mnt/pve/${storage.id}/`) ?? true))
    worker.log('INFO: temporary directory is on NFS, disabling xattr and acl support');
  return tmpdir === undefined ? tempDirectory(storages, storage, vmid, at) : `${tmpdir}/vzdumptmp1_${vmid}`;
}

function interruptedRsync(bwlimit: number, from: string, to: string): string {
  const limit = bwlimit > 0 ? `'--bwlimit=${bwlimit}' ` : '';
  return `command 'rsync --stats -h -X -A --numeric-ids -aH --delete --no-whole-file --sparse --one-file-system --relative ${limit}'--exclude=/tmp/?*' '--exclude=/var/tmp/?*' '--exclude=/var/run/?*.pid' ${from}/./ ${to}' failed: interrupted by signal`;
}
