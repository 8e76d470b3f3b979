/** Backs up one VM. QEMU copies the disks, so a QEMU process must always be running. Measured on 9.2. */

import { parseProperties } from '../guests/config.ts';
import { isPaused } from '../guests/copy.ts';
import { nameOf } from '../guests/kind.ts';
import { demandStartable } from '../guests/vm/run-vm.ts';
import { hasAgent } from '../guests/vm/view-vm.ts';
import { disksOf, drivesOf, isCloudInit, isFirmware, volumeIn } from '../guests/vm/vm-disks.ts';
import { TaskAborted } from '../tasks.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { isSaved } from './archived.ts';
import { groupProblem, readingSeconds } from './chunks.ts';
import { archiveVolid } from './names.ts';
import { isPbs } from './types.ts';
import {
  archiveOf,
  BackupFailure,
  EXTENSIONS,
  finish,
  throughput,
  unlock,
  upload,
  whileGrowing,
} from './vzdump-write.ts';
import type { WriteJob } from './vzdump-write.ts';
import type { BackupOf } from './vzdump.ts';

/** How long `mode: stop` waits for a guest that doesn't shut down (`stopwait`; Proxmox's source). */
const STOP_WAIT_MS = 600_000;

export async function backUpVm(world: World, worker: Worker, backup: BackupOf): Promise<void> {
  const { cfs, guests, spec } = world;
  const { node, vmid, at, storage, request } = backup;
  const before = guests.workerConfig(node, vmid, 'qemu');
  const state = guests.copy(node, vmid)?.state;
  const running = state !== undefined;
  worker.log(`INFO: status = ${running ? 'running' : 'stopped'}`);
  const lock = before.values.get('lock');
  if (lock !== undefined) throw new BackupFailure(`VM is locked (${lock})`);
  const disk = guests.diskOf(node, before);
  if (disk === undefined) throw new BackupFailure('no disks to back up');
  await guests.setLock(node, vmid, 'backup', worker.task.pid);
  const mode = running ? request.mode : 'stop';
  const hostname = nameOf('qemu', vmid, before.values);
  const disks = disksOf(before).toSorted(([a], [b]) => Number(isFirmware(a)) - Number(isFirmware(b)));
  const lines = [
    `INFO: VM Name: ${hostname}`,
    ...disks.map(([key, value]) => {
      const size = parseProperties(value).get('size') ?? '';
      return isSaved(value)
        ? `INFO: include disk '${key}' '${volumeIn(value)}' ${size}`
        : `INFO: exclude disk '${key}' '${volumeIn(value)}' (backup=no)`;
    }),
  ];
  const how = [
    `INFO: backup mode: ${mode}`,
    ...(request.bwlimit > 0 ? [`INFO: bandwidth limit: ${request.bwlimit} KiB/s`] : []),
    'INFO: ionice priority: 7',
  ];
  for (const line of mode === 'snapshot' ? [...lines, ...how] : [...how, ...lines]) worker.log(line);
  const seconds = Math.max(0.5, disk.content.usedMiB / throughput(spec.throughputMiB, request.bwlimit));
  const config = cfs.read(node, vmid) ?? '';
  const job: WriteJob = { node, vmid, hostname, at, storage, seconds, disk, mode, request, config };
  try {
    await underQemu(world, worker, job, hasAgent(before.values));
  } catch (error) {
    const stopped = error instanceof TaskAborted;
    if (stopped) worker.log('ERROR: interrupted by signal');
    worker.log('INFO: aborting backup job');
    throw error;
  } finally {
    // Not reached if the worker was killed: its QEMU process remains, and the VM appears to be running.
    if (running && state !== 'paused' && state !== 'suspended')
      guests.setState(node, vmid, 'running', 'goes on after its backup');
    else stopQemu(world, worker, node, vmid);
    await unlock(world, worker, node, vmid);
  }
}

/** Starts QEMU without booting the guest if QEMU is not running, then copies the disks. */
async function underQemu(world: World, worker: Worker, job: WriteJob, agent: boolean): Promise<void> {
  const { guests } = world;
  const { node, vmid, mode, storage, at, request } = job;
  const before = guests.copy(node, vmid);
  if (mode === 'stop' && before !== undefined) {
    worker.log('INFO: stopping virtual guest');
    const obeys =
      guests.agentAnswers(before) ||
      (guests.isBooted(before) && before.disk?.content.system?.ignoresPowerButton !== true);
    const takesMs = obeys ? guests.shutdowns.habitOf(before).takesMs : Infinity;
    const waitMs = Math.min(takesMs, STOP_WAIT_MS);
    // vzdump calls `qm shutdown`, which appears in the task list. The start below creates no task.
    world.tasks.spawn(node, 'qmshutdown', String(vmid), 'root@pam', (inner) => inner.sleep(waitMs));
    await worker.sleep(waitMs);
    if (takesMs > waitMs) throw new BackupFailure('VM quit/powerdown failed - got timeout');
    guests.ended(node, vmid, 'stopped for its backup');
  }
  if (mode === 'suspend') {
    worker.log('INFO: suspending guest');
    guests.setState(node, vmid, 'paused', 'paused for its backup');
  }
  const config = guests.workerConfig(node, vmid, 'qemu');
  for (const [key, value] of config.values)
    if (/^unused\d+$/.test(key)) worker.log(`INFO: skip unused drive '${value}' (not included into backup)`);
  const volid = archiveVolid(storage, { kind: 'qemu', vmid }, at, `vma${EXTENSIONS[request.compress] ?? ''}`);
  const name = isPbs(storage)
    ? `Proxmox Backup Server archive '${volid.slice(volid.indexOf(':backup/') + 8)}'`
    : `vzdump archive '${world.storages.pathOf(volid)}'`;
  worker.log(`INFO: creating ${name}`);
  if (mode === 'stop') {
    worker.log('INFO: starting kvm to execute backup task');
    if (drivesOf(config).some(([, value]) => isCloudInit(value))) worker.log('generating cloud-init ISO');
    demandStartable(world, node, config);
    await worker.sleep(guests.starts.takesMs());
    guests.began(node, vmid, '', { state: 'prelaunch' });
  }
  // The agent of a suspended VM does not respond.
  const now = guests.copy(node, vmid);
  const answers = mode !== 'stop' && now !== undefined && guests.agentAnswers(now);
  // A paused guest needs no freezing, and is not resumed afterwards.
  const stood = isPaused(before);
  if (mode !== 'stop' && !stood) await freeze(world, worker, { vmid, agent, answers });
  const refused = isPbs(storage)
    ? (world.storages.servers.writeProblem(storage, vmid) ?? groupProblem(world, job))
    : null;
  if (refused !== null)
    throw new BackupFailure(
      `VM ${vmid} qmp command 'backup' failed - backup connect failed: command error: ${refused}`,
    );
  worker.log('INFO: starting backup via QMP command');
  if (answers) worker.log("INFO: issuing guest-agent 'fs-thaw' command");
  worker.log(`INFO: started backup task '${world.core.newUuid()}'`);
  if (before !== undefined && !stood) {
    const after =
      mode === 'snapshot' ? '' : ` after ${Math.max(1, Math.round(world.core.since(at) / 1000))} seconds`;
    worker.log(`INFO: resuming VM again${after}`);
    if (mode !== 'snapshot') guests.setState(node, vmid, 'running', 'goes on during its backup');
  }
  await copy(world, worker, job, { volid, ran: before !== undefined });
}

async function freeze(
  { storages }: World,
  worker: Worker,
  { vmid, agent, answers }: { vmid: number; agent: boolean; answers: boolean },
): Promise<void> {
  if (answers) worker.log("INFO: issuing guest-agent 'fs-freeze' command");
  else
    worker.log(
      `INFO: skipping guest filesystem freeze - ${agent ? 'agent configured but not running?' : 'disabled in VM options'}`,
    );
  if (answers) await storages.backupFaults.get(vmid)?.frozen?.(worker);
}

async function copy(
  world: World,
  worker: Worker,
  job: WriteJob,
  { volid, ran }: { readonly volid: string; readonly ran: boolean },
): Promise<void> {
  const { guests, storages } = world;
  const { node, vmid, disk, mode, request, storage } = job;
  // A dirty bitmap lasts as long as its QEMU process.
  const tracker = isPbs(storage) ? `bitmap of ${node}/${guests.copy(node, vmid)?.pid ?? 0}` : undefined;
  const seconds = readingSeconds(world, job, tracker);
  const bytes = Math.round(disk.content.usedMiB * 1_048_576);
  const compressed = request.compress === '0' ? bytes : Math.round(bytes * 0.6);
  // A backup server lists the full size of the disk, regardless of how much is used.
  const size = isPbs(storage) ? Math.round(disk.sizeMiB * 1_048_576) : compressed;
  const archive = archiveOf(world, job, { volid, size, tracker });
  const write = async (): Promise<void> => {
    await copyHalf(worker, { ...job, seconds }, 0);
    if (storages.isFull(storage.id, node))
      throw new BackupFailure('vma_queue_write: write error - No space left on device');
    await copyHalf(worker, { ...job, seconds }, 1);
  };
  // The server lists a snapshot as soon as it starts, whereas a file gets its name only when it is complete.
  await (isPbs(storage)
    ? upload(world, worker, job, archive, write)
    : whileGrowing(world, worker, job, seconds * 1000, write));
  const total = `${disk.content.usedMiB.toFixed(1)} MiB`;
  const speed = `${(disk.content.usedMiB / seconds).toFixed(1)} MiB/s`;
  worker.log(`INFO: 100% (${total} of ${total}) in ${Math.ceil(seconds)}s, read: ${speed}, write: ${speed}`);
  worker.log('INFO: backup is sparse: 0 B (0%) total zero data');
  worker.log(`INFO: transferred ${total} in ${Math.ceil(seconds)} seconds (${speed})`);
  const state = guests.copy(node, vmid)?.state;
  if (!ran && state === 'running')
    worker.log("INFO: kvm status changed after backup ('running') - keep VM running");
  stopQemu(world, worker, node, vmid);
  if (!isPbs(storage)) worker.log(`INFO: archive file size: ${Math.floor(size / 1_048_576)}MB`);
  finish(world, worker, job, archive);
  if (mode === 'suspend') worker.log('INFO: resume vm');
}

/** Stops the QEMU process of a stopped VM, unless the guest was started meanwhile. */
function stopQemu({ guests }: World, worker: Worker, node: string, vmid: number): void {
  if (guests.copy(node, vmid)?.state !== 'prelaunch') return;
  worker.log('INFO: stopping kvm after backup task');
  guests.ended(node, vmid, '');
}

/** Copies the first or second half of the data. QEMU's progress is logged for each percent, at most every 3 s. */
async function copyHalf(worker: Worker, { seconds, disk }: WriteJob, half: 0 | 1): Promise<void> {
  const lines = Math.min(50, Math.max(1, Math.floor(seconds / 6)));
  const { usedMiB } = disk.content;
  for (let line = 1; line <= lines; line++) {
    await worker.sleep((seconds * 500) / lines);
    const share = (half + line / lines) / 2;
    if (seconds * share < 3 || share === 1) continue;
    const amounts = `${(usedMiB * share).toFixed(1)} MiB of ${usedMiB.toFixed(1)} MiB`;
    worker.log(
      `INFO: ${String(Math.floor(share * 100)).padStart(3)}% (${amounts}) in ${Math.floor(seconds * share)}s`,
    );
  }
}
