/** Writes a backup to a file, or as a snapshot on a backup server, and applies the retention. */

import { KINDS } from '../guests/kind.ts';
import type { StorageSpec } from '../spec.ts';
import { TaskAborted, TaskFailure, type Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { archivedConfig } from './archived.ts';
import { baseOf, groupProblem, inheritedTrouble, readingSeconds } from './chunks.ts';
import { archiveStamp, archiveVolid } from './names.ts';
import { backupCommand, endLines, helloLines, uploadLines } from './pbs.ts';
import { expired, formatRetention, mostKept, parseRetention, type Retention } from './retention.ts';
import { isLocked, withLocks } from './snapshot-locks.ts';
import type { Archive, Disk, DiskContent, Storages } from './storage.ts';
import { isPbs } from './types.ts';
import type { VzdumpRequest } from './vzdump.ts';
import { backUpWrites } from './writes.ts';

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
  request: VzdumpRequest,
): void {
  const { remove, protected: isProtected } = request;
  const most = mostKept(retentionOf(storage, request));
  if (most === null || remove || isProtected || unprotected(storages, storage, vmid).length < most) return;
  throw new BackupFailure(
    `There is a max backup limit of ${most} enforced by the target storage or the vzdump parameters. Either increase the limit or delete old backups.`,
  );
}

function retentionOf(storage: StorageSpec, request: VzdumpRequest): Retention {
  return request.retention ?? parseRetention(storage.pruneBackups);
}

function unprotected({ archives }: Storages, storage: StorageSpec, vmid: number): Archive[] {
  return archives.filter(
    (archive) =>
      archive.storage === storage.id && archive.vmid === vmid && !archive.protected && !archive.unfinished,
  );
}

/**
 * On a node's own disk, lets the file grow at an even rate while `work` runs for `ms`. A container in suspend mode has
 * its temporary copy there too. A worker that is killed leaves both behind.
 */
export async function whileGrowing(
  { storages, core, guests, tasks }: World,
  { task }: Worker,
  { storage, node, vmid, disk, mode }: WriteJob,
  ms: number,
  work: () => Promise<void>,
): Promise<void> {
  if (storages.placeOf(storage, node) === null) return work();
  const share = mode === 'suspend' && guests.kindOf(vmid) === 'lxc' ? 1.6 : 0.6;
  const [since, size] = [core.now(), disk.content.usedMiB * 1_048_576 * share];
  let written = 0;
  const bytes = (): number => {
    if (tasks.isRunning(task)) written = size * Math.min(core.since(since) / Math.max(ms, 1), 1);
    return written;
  };
  const file = { storage: storage.id, node, vmid, since, bytes };
  storages.partialArchives.add(file);
  await work().finally(() => storages.partialArchives.delete(file));
}

/** Writes the backup to a file, which gets its name only when it is complete. */
export async function writeFile(world: World, worker: Worker, job: WriteJob): Promise<void> {
  const { storages } = world;
  const { storage, node, vmid, at, seconds, mode, request, disk } = job;
  const volid = archiveVolid(storage, { kind: 'lxc', vmid }, at, `tar${EXTENSIONS[request.compress] ?? ''}`);
  const path = storages.pathOf(volid);
  worker.log(`INFO: creating vzdump archive '${path}'`);
  const halfMs = seconds * (mode === 'suspend' ? 250 : 500);
  await whileGrowing(world, worker, job, 2 * halfMs, async () => {
    await worker.sleep(halfMs);
    await storages.backupFaults.get(vmid)?.writing?.(worker);
    if (storages.isFull(storage.id, node)) {
      worker.log('INFO: zstd: error 70 : Write error : cannot write block : No space left on device');
      throw new BackupFailure(
        `command 'set -o pipefail && lxc-usernsexec -m u:0:100000:65536 -m g:0:100000:65536 -- tar cpf - --totals --one-file-system -p --sparse --numeric-owner --acls --xattrs ./ | zstd --rsyncable '--threads=1' >${path.replace(/\.tar.*$/, '')}.tar.dat' failed: exit code 1`,
      );
    }
    await worker.sleep(halfMs);
  });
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
  const { storage, vmid, node, at, disk, mode, request } = job;
  const tracker = request.byMetadata ? `metadata of ${storage.id}/${vmid}` : undefined;
  // Suspend mode has copied all files by now.
  const seconds = mode === 'suspend' ? job.seconds : readingSeconds(world, job, tracker);
  const volid = archiveVolid(storage, { kind: 'lxc', vmid }, at, '');
  worker.log(`INFO: creating Proxmox Backup Server archive '${volid.slice(volid.indexOf(':backup/') + 8)}'`);
  const previous = baseOf(world, job);
  const from = mode === 'suspend' ? tempDirectory(storages, storage, vmid, at) : '/mnt/vzsnap0';
  const command = `command '${backupCommand(storage, { vmid, from, at }, true)}'`;
  const failed = (why: string): BackupFailure => {
    worker.log(`INFO: Error: ${why}`);
    return new BackupFailure(`${command} failed: exit code 255`);
  };
  for (const line of helloLines(storage, { vmid, volid, node, from, at })) worker.log(line);
  const refused = storages.servers.writeProblem(storage, vmid) ?? groupProblem(world, job);
  if (refused !== null) throw failed(refused);
  for (const line of uploadLines(storage, { vmid, from, previous: previous?.at ?? null })) worker.log(line);
  const archive = archiveOf(world, job, {
    volid,
    size: Math.round(disk.content.usedMiB * 1_048_576),
    tracker,
  });
  await upload(world, worker, job, archive, async () => {
    await worker.sleep(seconds * (mode === 'suspend' ? 250 : 500));
    if (storages.isFull(storage.id, node))
      throw failed(
        `inserting chunk on store '${storage.id}' failed for ea064370e58d2bee4f243aeea7e5c74116579684546b5b8cf678bde6756da89f - write failed: No space left on device (os error 28)`,
      );
    await worker.sleep(seconds * (mode === 'suspend' ? 250 : 500));
  }).catch((error: unknown) => {
    if (error instanceof TaskAborted)
      throw new BackupFailure(`${command} failed: interrupted by signal`, true);
    throw error;
  });
  for (const line of endLines({
    mib: disk.content.usedMiB,
    seconds,
    at: core.now(),
    // With another key, no data of the last backup can be reused.
    incremental: previous !== undefined && previous.encrypted === archive.encrypted,
  }))
    worker.log(line);
  finish(world, worker, job, archive);
}

/** Lists a new snapshot as unfinished, and locks it and its base, while `work` sends the data. */
export async function upload(
  world: World,
  { task }: Worker,
  job: WriteJob,
  snapshot: Archive,
  work: () => Promise<void>,
): Promise<void> {
  const base = baseOf(world, job);
  snapshot.chunk = inheritedTrouble(base, snapshot);
  snapshot.unfinished = true;
  world.storages.addArchive(snapshot);
  try {
    await withLocks(task, [base, snapshot], work);
  } catch (error) {
    // The server drops the snapshot at once only if the client reports a failure.
    world.storages.removeArchive(snapshot);
    world.storages.expired.add(snapshot.volid);
    throw error;
  }
  snapshot.unfinished = false;
}

/** The steps after writing: notes, protection, and the retention. */
export function finish(
  { core, guests, storages, spec }: World,
  worker: Worker,
  job: WriteJob,
  archive: Archive,
): void {
  const { node, vmid, hostname, request, storage } = job;
  if (request.notesTemplate !== undefined) worker.log('INFO: adding notes to backup');
  if (request.protected) worker.log('INFO: marking backup as protected');
  if (!isPbs(storage)) storages.addArchive(archive);
  if (!request.isScheduled || spec.scheduler !== 'quiet')
    core.event(
      `${node}: ${KINDS[guests.kindOf(vmid)].word} ${vmid} (${hostname}) backed up to ${archive.volid}`,
    );
  const retention = retentionOf(storage, request);
  if (!request.remove || mostKept(retention) === null) return;
  worker.log(`INFO: prune older backups with retention: ${formatRetention(retention)}`);
  const gone = expired(unprotected(storages, storage, vmid), retention, spec.zone).filter(
    (old) => !isLocked(old),
  );
  for (const pruned of gone) storages.removeArchive(pruned);
  if (request.isScheduled) for (const { volid } of gone) storages.expired.add(volid);
  worker.log(
    `INFO: pruned ${gone.length} backup(s)${gone.length > 0 ? ' not covered by keep-retention policy' : ''}`,
  );
}

export function archiveOf(
  world: World,
  { node, vmid, hostname, at, storage, disk, request, config }: WriteJob,
  { volid, size, tracker }: Pick<Archive, 'volid' | 'size' | 'tracker'>,
): Archive {
  const { guests, storages, spec, attached } = world;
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
    tracker,
    lockedBy: new Set(),
    config: archivedConfig(guests.kindOf(vmid), config),
    firewall: attached.firewalls.get(vmid),
    content: contentOf(disk.content),
    written: backUpWrites(world, node, vmid, config),
  };
}

function contentOf({
  identity,
  services,
  firstIp,
  usedMiB,
  isUseAssumed,
  pxarexclude,
  system,
}: DiskContent): DiskContent {
  return { identity, services, firstIp, usedMiB, isUseAssumed, pxarexclude, system };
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
