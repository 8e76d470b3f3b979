import type { Caller } from '../api/access/auth.ts';
import type { StorageSpec } from '../spec.ts';
import { TaskAborted, TaskFailure } from '../tasks.ts';
import type { Task, Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { logStamp } from './names.ts';
import type { Retention } from './retention.ts';
import { isPbs } from './types.ts';
import { backUpLxc } from './vzdump-ct.ts';
import { VzdumpLock } from './vzdump-lock.ts';
import { backUpVm } from './vzdump-vm.ts';
import { BackupFailure, demandBackupSlot } from './vzdump-write.ts';

export interface VzdumpRequest {
  readonly vmids: readonly number[];
  readonly storage: string;
  readonly mode: 'snapshot' | 'suspend' | 'stop';
  readonly compress: string;
  readonly notesTemplate: string | undefined;
  readonly protected: boolean;
  /** Prune afterwards. */
  readonly remove: boolean;
  /** Default: the storage's. */
  readonly retention: Retention | undefined;
  /** A container's files are compared with the previous snapshot by their metadata, instead of being read. */
  readonly byMetadata: boolean;
  /** The scheduler has started it. */
  readonly isScheduled: boolean;
  /** Default: that of the node's /etc/vzdump.conf. */
  readonly tmpdir?: string | undefined;
  /** How many minutes to wait for another vzdump on the node. */
  readonly lockwait: number;
  /** KiB/s; 0: unlimited. */
  readonly bwlimit: number;
  /** The command line that the log shows. */
  readonly commandLine: string;
}

/** One guest's part of a job. `at`: its start time. */
export interface BackupOf {
  readonly node: string;
  readonly vmid: number;
  readonly at: number;
  readonly storage: StorageSpec;
  readonly request: VzdumpRequest;
}

/** Runs backups one at a time on each node. The others wait for the node's global lock. */
export class Vzdump {
  readonly #world: World;
  readonly #lock: VzdumpLock;

  constructor(world: World) {
    this.#world = world;
    this.#lock = new VzdumpLock(world.core);
  }

  /** The worker of a backup job. */
  async run(worker: Worker, node: string, caller: Caller, request: VzdumpRequest): Promise<void> {
    await this.#lock.take(worker, node, request.lockwait);
    try {
      await this.#job(worker, node, caller, request);
    } finally {
      this.#lock.release(node, worker);
    }
  }

  /** The OS passes the lock of a killed worker to the next waiter. */
  killed(task: Task): void {
    this.#lock.killed(task);
  }

  /** Power loss: drops the node's lock and all its waiters. */
  nodeLost(node: string): void {
    this.#lock.nodeLost(node);
  }

  async #job(worker: Worker, node: string, caller: Caller, request: VzdumpRequest): Promise<void> {
    const { core, storages, cfs, guests } = this.#world;
    const storage = storages.find(request.storage);
    const activation = 'could not activate storage';
    if (storage === undefined) {
      const text = `storage '${request.storage}' does not exist`;
      throw new TaskFailure(
        `${activation} '${request.storage}': ${text}\ncould not get storage information for '${request.storage}': ${text}`,
      );
    }
    if (storage.nodes !== undefined && !storage.nodes.includes(node))
      throw new TaskFailure(
        `${activation} '${storage.id}': storage '${storage.id}' is not available on node '${node}'`,
      );
    if (!storage.content.includes('backup'))
      throw new TaskFailure(
        `could not get storage information for '${storage.id}': can't use storage '${storage.id}' for backups - wrong content type`,
      );
    const cut = storages.isCut(storage, node);
    const away = isPbs(storage)
      ? storages.servers.activation(storage, cut)
      : cut
        ? `storage '${storage.id}' is not online`
        : null;
    if (away !== null) throw new TaskFailure(`${activation} '${storage.id}': ${away}`);
    for (const vmid of request.vmids) if (cfs.find(vmid) !== null) demandBackup(caller, vmid);
    worker.log(`INFO: starting new backup job: vzdump ${request.commandLine}`);
    const { hook } = this.#world.spec.nodes.find(({ name }) => name === node) ?? {};
    // From Proxmox's source; unmeasured.
    const runHook = (phase: string, ...args: readonly (string | number)[]): void => {
      if (hook?.failsIn !== phase) return;
      const error = `command '${[hook.script, phase, ...args].join(' ')}' failed: exit code 1`;
      if (phase === 'job-end') worker.log(`ERROR: Backup job failed - ${error}`);
      throw new TaskFailure(error);
    };
    let failed = false;
    for (const vmid of request.vmids) {
      const owner = cfs.find(vmid);
      if (owner !== null && owner !== node) continue; // guests on other nodes are silently skipped
      const at = Math.floor(core.now() / 1000) * 1000;
      try {
        if (owner === null) throw new BackupFailure(`unable to find VM '${vmid}'`);
        demandBackupSlot(this.#world, storage, vmid, request);
        worker.log(`INFO: Starting Backup of VM ${vmid} (${guests.kindOf(vmid)})`);
        worker.log(`INFO: Backup started at ${logStamp(at)}`);
        const save = { lxc: backUpLxc, qemu: backUpVm }[guests.kindOf(vmid)];
        runHook('backup-start', request.mode, vmid);
        await save(this.#world, worker, { node, vmid, at, storage, request });
        runHook('backup-end', request.mode, vmid);
        worker.log(`INFO: Finished Backup of VM ${vmid} (${clockOf(core.since(at))})`);
        worker.log(`INFO: Backup finished at ${logStamp(core.now())}`);
      } catch (error) {
        const aborted = error instanceof TaskAborted;
        if (!aborted && !(error instanceof BackupFailure) && !(error instanceof TaskFailure)) throw error;
        failed = true;
        worker.log(
          `ERROR: Backup of VM ${vmid} failed - ${aborted ? 'interrupted by signal' : error.message}`,
        );
        worker.log(`INFO: Failed at ${logStamp(core.now())}`);
        if (aborted && guests.kindOf(vmid) === 'qemu') {
          worker.log('ERROR: Backup job failed - interrupted by signal');
          throw new TaskFailure('interrupted by signal');
        }
        if (aborted || (error instanceof BackupFailure && error.stopped)) break;
      }
    }
    runHook('job-end');
    worker.log(`INFO: Backup job finished ${failed ? 'with errors' : 'successfully'}`);
    if (failed) throw new TaskFailure('job errors');
  }
}

function demandBackup(caller: Caller, vmid: number): void {
  if (!caller.may(`/vms/${vmid}`, 'VM.Backup'))
    throw new TaskFailure(`403 Permission check failed (/vms/${vmid}, VM.Backup)`);
}

function clockOf(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  const part = (value: number): string => String(Math.floor(value)).padStart(2, '0');
  return `${part(seconds / 3600)}:${part((seconds / 60) % 60)}:${part(seconds % 60)}`;
}
