/**
 * Proxmox VE's own migration inside a cluster: containers with a restart, VMs online, and stopped guests of both kinds.
 * The order of events and the log of a container were recorded on 9.2; those of a VM follow Proxmox's source.
 */

import type { Disk } from '../storage/storage.ts';
import { throughput } from '../storage/vzdump-write.ts';
import { TaskFailure, type Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { mountsOf } from './container/restore-disks.ts';
import { containers } from './container/run-ct.ts';
import type { LabCopy } from './copy.ts';
import { KINDS, type Kind } from './kind.ts';
import { spawnStart } from './power.ts';
import { drivesOf, volumeIn } from './vm/vm-disks.ts';

/** In milliseconds. */
const TIMES = { transfer: 10_000, cleanup: 3_000, incomingStart: 2_000 } as const;
const ROOT = 'root@pam';

export interface Migration {
  readonly kind: Kind;
  readonly vmid: number;
  readonly from: string;
  readonly to: string;
  /** Allows a running container to be shut down for the migration. */
  readonly restart: boolean;
}

/** The worker of a `vzmigrate` or `qmigrate` task. If the source node fails meanwhile, `lock: migrate` remains. */
export async function runMigration(world: World, worker: Worker, migration: Migration): Promise<void> {
  try {
    await world.locks.under(worker, migration.from, migration.vmid, () => prepare(world, migration));
    await migrate(world, worker, migration);
  } catch (error) {
    if (!(error instanceof TaskFailure)) throw error;
    worker.log(`ERROR: migration aborted: ${error.message}`);
    throw new TaskFailure('migration aborted');
  }
  worker.log('migration finished successfully');
}

function prepare(world: World, migration: Migration): Promise<void> {
  const { kind, vmid, from, restart } = migration;
  const config = world.guests.workerConfig(from, vmid, kind);
  const lock = config.values.get('lock');
  if (lock !== undefined) throw new TaskFailure(`${KINDS[kind].word} is locked (${lock})`);
  if (kind === 'lxc' && !restart && world.guests.copy(from, vmid) !== undefined)
    throw new TaskFailure('running container can only be migrated in restart mode');
  const bind = mountsOf(config).find(([, value]) => value.startsWith('/') && !value.includes('shared=1'));
  if (bind !== undefined) throw new TaskFailure(`cannot migrate local bind mount point '${bind[0]}'`);
  const device = [...config.values].find(([key, value]) => /^usb\d+$/.test(key) && value.startsWith('host='));
  if (device !== undefined) throw new TaskFailure(`can't migrate VM which uses local devices: ${device[0]}`);
  demandTarget(world, migration);
  return Promise.resolve();
}

async function migrate(world: World, worker: Worker, migration: Migration): Promise<void> {
  const { guests, cfs, core } = world;
  const { kind, vmid, from, to } = migration;
  const { word } = KINDS[kind];
  const running = guests.copy(from, vmid);
  const restarts = kind === 'lxc' && running !== undefined;
  if (restarts) {
    worker.log(`shutdown CT ${vmid}`);
    await containers.shutdown(world, worker, { node: from, vmid }, 'a migration', {});
  }
  worker.log(`starting migration of ${word} ${vmid} to node '${to}' (${world.nodes.get(to).ip})`);
  await guests.setLock(from, vmid, 'migrate', worker.task.pid);
  const disks = localDisks(world, migration);
  const live = kind === 'qemu' ? running : undefined;
  // ZFS and the mirror of a running VM send only data. Other exports send the empty part of a volume too.
  const sentMiB = disks
    .map(({ storage, sizeMiB, content }) =>
      live !== undefined || world.storages.find(storage)?.type === 'zfspool' ? content.usedMiB : sizeMiB,
    )
    .reduce((sum, size) => sum + size, 0);
  const copyMs = TIMES.transfer + (1000 * sentMiB) / throughput(world.spec.throughputMiB, 0);
  try {
    for (const { volid } of disks) worker.log(`found local volume '${volid}' (in current VM config)`);
    if (live !== undefined) await startIncoming(world, worker, live, { to, copyMs });
    await worker.sleep(copyMs);
    demandTarget(world, migration);
    if (live !== undefined && guests.copy(from, vmid)?.pid !== live.pid)
      throw new TaskFailure(`VM ${vmid} not running`);
  } catch (error) {
    if (live !== undefined) guests.ended(to, vmid, '');
    await guests.setLock(from, vmid, null, worker.task.pid);
    if (restarts) await containers.start(world, worker, { node: from, vmid }, 'a migration');
    throw error;
  }
  for (const disk of disks) {
    world.storages.addDisk({ ...disk, node: to });
    world.storages.removeDisk(disk.volid, from);
  }
  world.statd.note();
  cfs.move(vmid, from, to);
  core.event(`${from}: ${word} ${vmid} migrated to ${to}`);
  if (live !== undefined) switchOver(world, live, to);
  worker.log('start final cleanup');
  await worker.sleep(TIMES.cleanup);
  await guests.setLock(to, vmid, null, worker.task.pid);
  if (!restarts) return;
  worker.log('start container on target node');
  const start = spawnStart(world, { node: to, vmid, owner: ROOT, who: 'a migration' });
  while (start.exitstatus === null) await worker.sleep(500);
}

/** The target's QEMU runs, with its network interfaces and without a config, until the guest's memory has arrived. */
async function startIncoming(
  world: World,
  worker: Worker,
  source: LabCopy,
  { to, copyMs }: { to: string; copyMs: number },
): Promise<void> {
  const { guests, tasks, core } = world;
  const { node: from, vmid } = source;
  worker.log(`starting VM ${vmid} on remote node '${to}'`);
  const { pid } = tasks.spawn(to, 'qmstart', String(vmid), ROOT, (start) => start.sleep(TIMES.incomingStart));
  guests.put({ ...source, node: to, pid, startedAt: core.now(), state: 'prelaunch' });
  // The incoming QEMU process exits when its source is lost.
  core.after(TIMES.incomingStart + copyMs + TIMES.cleanup, () => {
    if (guests.copy(to, vmid)?.pid === pid && world.cfs.find(vmid) === from) guests.ended(to, vmid, '');
  });
  await worker.sleep(TIMES.incomingStart);
}

function switchOver({ guests }: World, source: LabCopy, to: string): void {
  const { node: from, vmid } = source;
  const incoming = guests.copy(to, vmid);
  if (incoming === undefined) return;
  const disk = guests.diskOf(to, guests.workerConfig(to, vmid)) ?? null;
  guests.put({ ...source, state: 'paused' });
  guests.put({ ...incoming, state: source.state, disk });
  guests.ended(from, vmid, '');
}

function localDisks({ guests, storages }: World, { vmid, from }: Migration): Disk[] {
  const config = guests.workerConfig(from, vmid);
  return [...mountsOf(config), ...drivesOf(config)]
    .flatMap(([, value]) => storages.disk(volumeIn(value), from) ?? [])
    .filter(({ node }) => node !== null);
}

function demandTarget({ nodes }: World, { from, to }: Migration): void {
  const { power, network, api } = nodes.get(to);
  if (power === 'off' || network === 'cut' || !api || !nodes.quorate(to) || !nodes.quorate(from))
    throw new TaskFailure("Can't connect to destination address using public key");
}
