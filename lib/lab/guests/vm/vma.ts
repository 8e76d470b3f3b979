/** Reads a VM's archive from a file, with the tools' messages and the errors that abort the read. */

import { Filling } from '../../storage/filling.ts';
import type { Archive, Disk } from '../../storage/storage.ts';
import { TaskAborted, TaskFailure } from '../../tasks.ts';
import type { Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import type { RestoreVmRequest } from './create-vm.ts';

/** How long the tools wait for a header. */
const HEADER_MS = 60_000;

/** The error for an archive whose config can't be read. */
export function headerProblem(path: string): string {
  return `Failed to extract config from VMA archive: ${path} : Read error (39) : premature end `;
}

export interface Source {
  /**
   * Reads the header: the config, and the drives with their sizes in MiB. An existing VM is untouched until this
   * completes.
   */
  open(drives: readonly (readonly [key: string, mib: number])[]): Promise<void>;
  /** Writes the data to the new disks. */
  read(disks: readonly Disk[]): Promise<void>;
  /** The error of the whole command. */
  failed(why: string): TaskFailure;
}

/** How long copying an archive's data takes. */
export function copySeconds({ spec }: World, { bwlimit }: RestoreVmRequest, { content }: Archive): number {
  const limit = bwlimit > 0 ? bwlimit / 1024 : Infinity;
  return Math.max(0.5, content.usedMiB / Math.min(spec.throughputMiB ?? 100, limit));
}

/** Turns an abort of the task into the command's own error. */
export async function interruptible<T>(work: Promise<T>, failed: Source['failed']): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof TaskAborted ? failed('interrupted by signal') : error;
  }
}

/** Reads the archive from a file on a storage. */
export function readFile(world: World, worker: Worker, request: RestoreVmRequest, archive: Archive): Source {
  const path = world.storages.pathOf(archive.volid);
  const seconds = copySeconds(world, request, archive);
  const command = vmaCommand(path, worker.task.pid, request.bwlimit);
  const failed = (why: string): TaskFailure =>
    new TaskFailure(`command 'set -o pipefail && ${command}' failed: ${why}`);
  const sleep = (ms: number): Promise<void> => interruptible(worker.sleep(ms), failed);
  return {
    failed,
    async open(drives) {
      if (archive.truncated === 'header') {
        worker.log(`Could not extract backed up config: ${headerProblem(path)}`);
        for (const line of ['', '', 'Skipping early checks!']) worker.log(line);
      }
      if (request.bwlimit > 0) worker.log(`applying read rate limit: ${request.bwlimit}`);
      worker.log(`restore vma archive: ${command}`);
      await sleep(archive.truncated === 'header' ? HEADER_MS : 300);
      if (archive.truncated === 'header') throw failed('got timeout reading VMA header - corrupted?');
      worker.log(`CFG: size: ${archive.config.length} name: qemu-server.conf`);
      if (archive.firewall !== undefined)
        worker.log(`CFG: size: ${archive.firewall.length} name: qemu-server.fw`);
      for (const [index, [key, mib]] of drives.entries())
        worker.log(`DEV: dev_id=${index + 1} size: ${Math.floor(mib * 1_048_576)} devname: drive-${key}`);
      worker.log(`CTIME: ${new Date(archive.at).toUTCString()}`);
    },
    async read(disks) {
      const filling = new Filling(world, worker, disks, seconds);
      const writeError = await interruptible(filling.writeHalf(), failed);
      const cut = archive.truncated !== false || world.storages.misreads(request.node);
      if (cut) {
        worker.log(`${path} : Read error (39) : premature end `);
        worker.log('vma: restore failed - short vma extent (2265313 < 3277312)');
        throw failed('exit code 133');
      }
      const error = writeError ?? (await interruptible(filling.writeHalf(), failed));
      if (error !== null) {
        worker.log(`vma: restore failed - vma blk_flush drive-scsi0 failed: ${error}`);
        throw failed('exit code 133');
      }
      const bytes = Math.round(archive.content.usedMiB * 1_048_576);
      worker.log(`progress 100% (read ${bytes} bytes, duration ${Math.floor(seconds)} sec)`);
      worker.log(`total bytes read ${bytes}, sparse bytes 0 (0%)`);
      worker.log('space reduction due to 4K zero blocks 0%');
    },
  };
}

function vmaCommand(path: string, pid: number, bwlimit: number): string {
  const folder = `/var/tmp/vzdumptmp${pid}`;
  if (!path.endsWith('.zst')) return `vma extract -v -r ${folder}.fifo ${path} ${folder}`;
  const unpack =
    bwlimit > 0 ? `cstream -t ${bwlimit * 1024} -- ${path} | zstd -q -d -c -` : `zstd -q -d -c ${path}`;
  return `${unpack} | vma extract -v -r ${folder}.fifo - ${folder}`;
}
