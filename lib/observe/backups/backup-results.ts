/** Reads the result of each guest's last backup from the logs of the newest tasks on each node. Read-only. */

import type { UnpackedSizes } from '../../model/cluster/node-version.ts';
import type { ClusterView, GuestView } from '../../model/cluster/observation.ts';
import type { LastBackupResult } from '../../model/cluster/storage.ts';
import type { PveReads } from '../../pve/api.ts';
import type { CallOptions } from '../../pve/http/transport.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';

const UNITS: Readonly<Record<string, number>> = { B: 1, KB: 2 ** 10, MB: 2 ** 20, GB: 2 ** 30, TB: 2 ** 40 };

/** The result of each guest's last backup. A node whose tasks can't be read adds nothing. */
export async function lastBackupResults(
  api: Pick<PveReads, 'inspect' | 'taskLog'>,
  nodes: readonly string[],
  options: CallOptions,
): Promise<LastBackupResult[]> {
  const each = nodes.map(async (node) => {
    try {
      const tasks = await api.inspect.backupTasks(node, options);
      const logs = await Promise.all(tasks.map((upid) => api.taskLog(upid, options)));
      const all = logs.flatMap((lines) => parseBackupResults(node, lines).toReversed());
      return all.filter(
        (lastBackupResult, index) => all.findIndex(({ vmid }) => vmid === lastBackupResult.vmid) === index,
      );
    } catch (error) {
      rethrowUnlessRequestFailed(error, options.signal);
      return [];
    }
  });
  return (await Promise.all(each)).flat();
}

interface NodeSizes {
  readonly view: ClusterView;
  readonly node: string;
  readonly known: UnpackedSizes | undefined;
}

/** The bytes on the node's storages for backups. */
function archiveBytes({ view, node }: NodeSizes): number {
  return view.storages
    .filter((each) => each.node === node && each.content.includes('backup'))
    .reduce((sum, { used }) => sum + (used ?? 0), 0);
}

/** The API reports no use for a VM's disks, and for a container on ZFS only the compressed one. */
function hidesItsSize({ view, node }: NodeSizes, guest: GuestView): boolean {
  const hasZfs = view.storages.some((storage) => storage.node === node && storage.type === 'zfspool');
  return guest.node === node && (guest.type === 'qemu' || hasZfs);
}

/** Whether a guest's size is unknown, and a backup may have been written since the logs were read. */
export function mayHaveFirstBackup(sizes: NodeSizes): boolean {
  const { view, known } = sizes;
  return (
    known?.archiveBytes !== archiveBytes(sizes) &&
    view.guests.some(
      (guest) =>
        hidesItsSize(sizes, guest) && guest.status === 'running' && !(guest.vmid in (known?.guests ?? {})),
    )
  );
}

/**
 * Adds to `known` the sizes in the logs of the node's newer backups. A node is read only if one of its guests hides its
 * size. What can't be read keeps its known value.
 */
export async function readUnpackedSizes(
  api: Pick<PveReads, 'inspect' | 'taskLog'>,
  sizes: NodeSizes,
  options: CallOptions,
): Promise<UnpackedSizes | undefined> {
  const { view, node, known } = sizes;
  if (!view.guests.some((guest) => hidesItsSize(sizes, guest))) return undefined;
  try {
    const tasks = await api.inspect.backupTasks(node, options);
    const seen = tasks.indexOf(known?.task ?? '');
    const unread = seen < 0 ? tasks : tasks.slice(0, seen);
    const logs = await Promise.all(unread.toReversed().map((upid) => api.taskLog(upid, options)));
    const all = {
      ...known?.guests,
      ...unpackedSizesIn(logs.flatMap((log) => parseBackupResults(node, log))),
    };
    const existing = new Set(view.guests.map(({ vmid }) => String(vmid)));
    return {
      task: tasks[0] ?? '',
      archiveBytes: archiveBytes(sizes),
      guests: Object.fromEntries(Object.entries(all).filter(([vmid]) => existing.has(vmid))),
    };
  } catch (error) {
    rethrowUnlessRequestFailed(error, options.signal);
    return known;
  }
}

/**
 * No real restore has been compared with the log of a backup to a backup server, which finds zeros only in whole chunks.
 * So only this share of its figure counts as known.
 */
const SERVER_SHARE = 0.8;

/** By vmid. A backup server states no size after compression, which is then 0. */
function unpackedSizesIn(results: readonly LastBackupResult[]): UnpackedSizes['guests'] {
  return Object.fromEntries(
    results.flatMap(({ vmid, bytes, unpacked }) =>
      unpacked === undefined
        ? []
        : [
            [
              vmid,
              { bytes: Math.round(unpacked.bytes * (bytes === null ? SERVER_SHARE : 1)), packed: bytes ?? 0 },
            ],
          ],
    ),
  );
}

/** The guests whose backups succeeded, in the log's order. */
export function parseBackupResults(node: string, lines: readonly string[]): LastBackupResult[] {
  const found: LastBackupResult[] = [];
  let [ran, mode, bytes]: [boolean, string, number | null] = [true, '', null];
  let [file, written, zeros]: [string | undefined, number | undefined, number] = [undefined, undefined, 0];
  for (const line of lines) {
    if (line.startsWith('INFO: Starting Backup of VM '))
      [ran, mode, bytes, file, written, zeros] = [true, '', null, undefined, undefined, 0];
    file = /^INFO: creating vzdump archive '.*\/([^/]+)'/.exec(line)?.[1] ?? file;
    file = /^INFO: creating Proxmox Backup Server archive '(vm\/.*)'/.exec(line)?.[1] ?? file;
    // Such a backup transfers only what has changed.
    if (line.startsWith('INFO: using fast incremental mode')) file = undefined;
    written = sizeIn(line, /^INFO: (?:Total bytes written:|transferred) ([\d.]+) (\w*B)?/) ?? written;
    zeros = sizeIn(line, /^INFO: backup is sparse: ([\d.]+) (\w*B)/) ?? zeros;
    const status = /^INFO: status = (\w+)/.exec(line)?.[1];
    if (status !== undefined) ran = status !== 'stopped';
    mode = /^INFO: backup mode: (\w+)/.exec(line)?.[1] ?? mode;
    bytes = sizeIn(line, /^INFO: archive file size: ([\d.]+)([KMGT]?B)/) ?? bytes;
    const [, vmid, h, m, s] = /^INFO: Finished Backup of VM (\d+) \((\d+):(\d+):(\d+)\)/.exec(line) ?? [];
    if (vmid === undefined) continue;
    const ms = ((Number(h) * 60 + Number(m)) * 60 + Number(s)) * 1000;
    const unpacked =
      file === undefined || written === undefined
        ? {}
        : { unpacked: { file, bytes: Math.round(written - zeros) } };
    found.push({ vmid: Number(vmid), node, mode, ran, ms, bytes, ...unpacked });
  }
  return found;
}

/** The pattern captures a number and its unit. vzdump's units are powers of 1024, with or without an `i`. */
function sizeIn(line: string, pattern: RegExp): number | undefined {
  const [, size, unit = ''] = pattern.exec(line) ?? [];
  return size === undefined ? undefined : Number(size) * (UNITS[unit.replace('i', '')] ?? 1);
}
