/** Writes a backup to a file, or as a snapshot on a backup server, and applies the storage's retention. */
import { isPbs, retention } from './types.ts';
import { archiveStamp, archiveVolid } from './names.ts';
import { backupCommand, endLines, helloLines, uploadLines } from './pbs.ts';
import type { Archive, Disk, DiskContent, Storages } from './storage.ts';
import { archivedConfig } from './archived.ts';
import { KINDS } from '../guests/kind.ts';
import { TaskAborted, TaskFailure, type Worker } from '../tasks.ts';
import type { StorageSpec } from '../spec.ts';
import type { VzdumpRequest } from './vzdump.ts';
import type { World } from '../world.ts';

/** The backup of one guest failed. The job continues with the next guest, unless the task was stopped. */
export class BackupFailure extends Error {
  readonly stopped: boolean;
  constructor(message: string, stopped = false) {
    super(message);
    this.stopped = stopped;
  }
}

export interface WriteJob {
  readonly node: string;
  readonly vmid: number;
  readonly hostname: string;
  readonly at: number;
  readonly storage: StorageSpec;
  /** How long it takes to read all the data. */
  readonly seconds: number;
  readonly disk: Disk;
  readonly mode: VzdumpRequest['mode'];
  readonly request: VzdumpRequest;
  readonly config: string;
}

export const EXTENSIONS: Readonly<Record<string, string>> = {
  zstd: '.zst',
  gzip: '.gz',
  '1': '.lzo',
  lzo: '.lzo',
};

/** The directory into which `suspend` mode copies the data. */
export function tempDirectory(storages: Storages, storage: StorageSpec, vmid: number, at: number): string {
  return isPbs(storage)
    ? `/var/tmp/vzdumptmp1_${vmid}`
    : `${storages.pathOf(`${storage.id}:backup/vzdump-lxc-${vmid}-${archiveStamp(at)}`)}.tmp`;
}

/**
 * Throws if the guest's backups have reached the storage's retention limit and the call has `remove=0`. Proxmox then
 * refuses another unprotected backup (from its source; not measured).
 */
export function demandBackupSlot(
  { storages }: World,
  storage: StorageSpec,
  vmid: number,
  { remove, protected: isProtected }: Pick<VzdumpRequest, 'remove' | 'protected'>,
): void {
  const most = retention(storage);
  if (most === null || remove || isProtected || unprotected(storages, storage, vmid).length < most) return;
  throw new BackupFailure(
    `There is a max backup limit of ${most} enforced by the target storage or the vzdump parameters. Either increase the limit or delete old backups.`,
  );
}

function unprotected({ archives }: Storages, storage: StorageSpec, vmid: number): Archive[] {
  return archives
    .filter(
      (archive) =>
        archive.storage === storage.id && archive.vmid === vmid && !archive.protected && !archive.unfinished,
    )
    .toSorted((a, b) => b.at - a.at);
}

/** Writes the backup to a file, which gets its name only when it is complete. */
export async function writeFile(world: World, worker: Worker, job: WriteJob): Promise<void> {
  const { storages } = world;
  const { storage, node, vmid, at, seconds, mode, request, disk } = job;
  const volid = archiveVolid(storage, { kind: 'lxc', vmid }, at, `tar${EXTENSIONS[request.compress] ?? ''}`);
  const path = storages.pathOf(volid);
  worker.log(`INFO: creating vzdump archive '${path}'`);
  await worker.sleep(seconds * (mode === 'suspend' ? 250 : 500));
  if (storages.isFull(storage.id, node)) {
    worker.log('INFO: zstd: error 70 : Write error : cannot write block : No space left on device');
    throw new BackupFailure(
      `command 'set -o pipefail && lxc-usernsexec -m u:0:100000:65536 -m g:0:100000:65536 -- tar cpf - --totals --one-file-system -p --sparse --numeric-owner --acls --xattrs ./ | zstd --rsyncable '--threads=1' >${path.replace(/\.tar.*$/, '')}.tar.dat' failed: exit code 1`,
    );
  }
  await worker.sleep(seconds * (mode === 'suspend' ? 250 : 500));
  const bytes = Math.round(disk.content.usedMiB * 1_048_576);
  const size = request.compress === '0' ? bytes : Math.round(bytes * 0.6);
  worker.log(
    `INFO: Total bytes written: ${bytes} (${amount(disk.content.usedMiB)}, ${amount(disk.content.usedMiB / seconds)}/s)`,
  );
  worker.log(`INFO: archive file size: ${Math.floor(size / 1_048_576)}MB`);
  finish(world, worker, job, archiveOf(world, job, { volid, size }));
}

/** Writes the backup as a snapshot. The server lists the snapshot from the start; the manifest is written last. */
export async function writeSnapshot(world: World, worker: Worker, job: WriteJob): Promise<void> {
  const { storages, core } = world;
  const { storage, vmid, node, at, seconds, disk, mode } = job;
  const volid = archiveVolid(storage, { kind: 'lxc', vmid }, at, '');
  worker.log(`INFO: creating Proxmox Backup Server archive '${volid.slice(volid.indexOf(':backup/') + 8)}'`);
  const previous = storages.archives
    .filter(
      (candidate) => candidate.storage === storage.id && candidate.vmid === vmid && !candidate.unfinished,
    )
    .toSorted((a, b) => b.at - a.at)[0];
  const from = mode === 'suspend' ? tempDirectory(storages, storage, vmid, at) : '/mnt/vzsnap0';
  const command = `command '${backupCommand(storage, { vmid, from, at }, true)}'`;
  const failed = (why: string): BackupFailure => {
    worker.log(`INFO: Error: ${why}`);
    return new BackupFailure(`${command} failed: exit code 255`);
  };
  for (const line of helloLines(storage, { vmid, volid, node, from, at })) worker.log(line);
  const refused = storages.servers.writeProblem(storage, vmid);
  if (refused !== null) throw failed(refused);
  for (const line of uploadLines(storage, { vmid, from, previous: previous?.at ?? null })) worker.log(line);
  const archive = archiveOf(world, job, { volid, size: Math.round(disk.content.usedMiB * 1_048_576) });
  archive.unfinished = true;
  storages.addArchive(archive);
  try {
    await worker.sleep(seconds * (mode === 'suspend' ? 250 : 500));
    if (storages.isFull(storage.id, node))
      throw failed(
        `inserting chunk on store '${storage.id}' failed for ea064370e58d2bee4f243aeea7e5c74116579684546b5b8cf678bde6756da89f - write failed: No space left on device (os error 28)`,
      );
    await worker.sleep(seconds * (mode === 'suspend' ? 250 : 500));
  } catch (error) {
    // The server drops the unfinished snapshot if the client reports a failure, but keeps it if the client just
    // disconnects.
    storages.removeArchive(archive);
    if (error instanceof TaskAborted)
      throw new BackupFailure(`${command} failed: interrupted by signal`, true);
    throw error;
  }
  for (const line of endLines({
    mib: disk.content.usedMiB,
    seconds,
    at: core.now(),
    // With another key, no data of the last backup can be reused.
    incremental: previous !== undefined && previous.encrypted === archive.encrypted,
  }))
    worker.log(line);
  archive.unfinished = false;
  finish(world, worker, job, archive);
}

/** The steps after writing: notes, protection, and the storage's retention. */
export function finish(
  { core, guests, storages }: World,
  worker: Worker,
  job: WriteJob,
  archive: Archive,
): void {
  const { node, vmid, hostname, request, storage } = job;
  if (request.notesTemplate !== undefined) worker.log('INFO: adding notes to backup');
  if (request.protected) worker.log('INFO: marking backup as protected');
  if (!storages.archives.includes(archive)) storages.addArchive(archive);
  core.event(
    `${node}: ${KINDS[guests.kindOf(vmid)].word} ${vmid} (${hostname}) backed up to ${archive.volid}`,
  );
  const most = retention(storage);
  if (!request.remove || most === null) return;
  worker.log(`INFO: prune older backups with retention: ${storage.pruneBackups ?? ''}`);
  const gone = unprotected(storages, storage, vmid).slice(most);
  for (const pruned of gone) storages.removeArchive(pruned);
  worker.log(
    `INFO: pruned ${gone.length} backup(s)${gone.length > 0 ? ' not covered by keep-retention policy' : ''}`,
  );
}

export function archiveOf(
  { guests, storages, spec, attached }: World,
  { node, vmid, hostname, at, storage, disk, request, config }: WriteJob,
  { volid, size }: { volid: string; size: number },
): Archive {
  return {
    volid,
    storage: storage.id,
    node: storages.placeOf(storage, node),
    vmid,
    at,
    size,
    notes: notesOf(request.notesTemplate, {
      guestname: hostname,
      vmid: String(vmid),
      node,
      cluster: spec.cluster ?? 'standalone node',
    }),
    protected: request.protected,
    verification: null,
    encrypted: isPbs(storage) ? (storage.encryptionKey ?? null) : null,
    unfinished: false,
    truncated: false,
    chunk: null,
    config: archivedConfig(guests.kindOf(vmid), config),
    firewall: attached.firewalls.get(vmid),
    content: contentOf(disk.content),
  };
}

function contentOf({ identity, services, usedMiB, system }: DiskContent): DiskContent {
  return { identity, services, usedMiB, system };
}

function notesOf(template: string | undefined, values: Readonly<Record<string, string>>): string {
  if (template === undefined) return '';
  return template
    .replaceAll(/\{\{(\w+)\}\}/g, (whole, key: string) => values[key] ?? whole)
    .replaceAll('\\n', '\n');
}

/** `5.3MiB`, as tar prints it. */
export function amount(mib: number): string {
  return mib >= 10 ? `${Math.round(mib)}MiB` : `${mib.toFixed(1)}MiB`;
}

/**
 * Removes the lock. If quorum was lost meanwhile, the lock stays: there is a line in the log, but the task still ends
 * with OK.
 */
export async function unlock(
  { guests, nodes, cfs }: World,
  worker: Worker,
  node: string,
  vmid: number,
): Promise<void> {
  await nodes.settled(node);
  if (cfs.read(node, vmid) === null) return;
  try {
    await guests.setLock(node, vmid, null, worker.task.pid);
  } catch (error) {
    if (!(error instanceof TaskFailure)) throw error;
    worker.log(error.message);
  }
}

/** MiB per second. `bwlimit`: KiB. */
export function throughput(mibPerSecond: number | undefined, bwlimit: number): number {
  const full = mibPerSecond ?? 100;
  return bwlimit > 0 ? Math.min(full, bwlimit / 1024) : full;
}
