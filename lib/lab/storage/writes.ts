/** Follows what guests write through volumes, backups and restores, so that a test can tell when data is destroyed. */

import { parseConfig, parseProperties, type GuestConfig } from '../guests/config.ts';
import { mountsOf } from '../guests/container/restore-disks.ts';
import type { LabCopy } from '../guests/copy.ts';
import { disksOf, volumeIn } from '../guests/vm/vm-disks.ts';
import type { World } from '../world.ts';
import { isSaved } from './archived.ts';
import type { Disk, Write } from './storage.ts';

/** A guest writes to each of its volumes when it starts, after each backup, and when it stops. */
export function recordWrites({ core, cfs, storages }: World, copy: LabCopy): void {
  const { node, vmid, hostname, state, linkDown, apart = false } = copy;
  if (state !== 'running') return;
  for (const [key, value] of volumesOf(parseConfig(cfs.read(node, vmid) ?? ''))) {
    const disk = storages.disk(volumeIn(value), node);
    if (disk === undefined) continue;
    const isBackedUp = isInBackup(key, value);
    const isIsolated = linkDown || apart;
    disk.written = { at: core.now(), vmid, hostname, key, isBackedUp, isIsolated, before: disk.written };
  }
}

/** By config key: the last write that a backup of the guest contains. */
export function backUpWrites(
  world: World,
  node: string,
  vmid: number,
  config: string,
): Map<string, Disk['written']> {
  const saved = volumesOf(parseConfig(config))
    .filter(([key, value]) => isInBackup(key, value))
    .map(([key, value]) => [key, world.storages.disk(volumeIn(value), node)?.written] as const);
  const copy = world.guests.copy(node, vmid);
  if (copy !== undefined) recordWrites(world, copy);
  return new Map(saved);
}

/** Records the writes of a deleted volume that no other volume and no complete backup of this cluster has. */
export function recordDestruction({ storages, tasks }: World, disk: Disk, node: string): void {
  const elsewhere = new Set<Write>();
  const archived = storages.archives.flatMap(({ unfinished, written }) =>
    unfinished ? [] : [...(written?.values() ?? [])],
  );
  for (const last of [...storages.disks.map(({ written }) => written), ...archived])
    for (const write of writesUntil(last, elsewhere)) elsewhere.add(write);
  const writes = writesUntil(disk.written, elsewhere);
  if (writes.length === 0) return;
  const [task] = ['vzdestroy', 'qmdestroy', 'vzrestore', 'qmrestore'].flatMap((type) =>
    tasks.running(node, type, disk.vmid),
  );
  storages.destroyed.push({ disk, writes, by: task?.owner ?? 'root@pam' });
}

/** Newest first. */
function writesUntil(last: Write | undefined, known: ReadonlySet<Write>): Write[] {
  const writes: Write[] = [];
  for (let write = last; write !== undefined && !known.has(write); write = write.before) writes.push(write);
  return writes;
}

function volumesOf(config: GuestConfig): [string, string][] {
  return [...mountsOf(config), ...disksOf(config)];
}

function isInBackup(key: string, value: string): boolean {
  return key.startsWith('mp') ? parseProperties(value).get('backup') === '1' : isSaved(value);
}
