/** Reads the result of each guest's last backup from the logs of the newest tasks on each node. Read-only. */
import type { LastBackupResult } from '../decide/facts.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';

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

/** Adds the size before compression to the backups whose logs are among the results. */
export function withUnpackedSizes(
  backups: readonly BackupView[],
  results: readonly LastBackupResult[],
): BackupView[] {
  const sizes = new Map(
    results.flatMap(({ unpacked }) =>
      unpacked === undefined ? [] : [[unpacked.file, unpacked.bytes] as const],
    ),
  );
  return backups.map((backup) => {
    const unpackedBytes = sizes.get(backup.volid.slice(backup.volid.lastIndexOf('/') + 1));
    return unpackedBytes === undefined ? backup : { ...backup, unpackedBytes };
  });
}

/** The guests whose backups succeeded, in the log's order. */
export function parseBackupResults(node: string, lines: readonly string[]): LastBackupResult[] {
  const found: LastBackupResult[] = [];
  let [ran, mode, bytes]: [boolean, string, number | null] = [true, '', null];
  let [file, written]: (string | undefined)[] = [];
  for (const line of lines) {
    if (line.startsWith('INFO: Starting Backup of VM '))
      [ran, mode, bytes, file, written] = [true, '', null, undefined, undefined];
    file = /^INFO: creating vzdump archive '.*\/([^/]+)'/.exec(line)?.[1] ?? file;
    written = /^INFO: Total bytes written: (\d+)/.exec(line)?.[1] ?? written;
    const status = /^INFO: status = (\w+)/.exec(line)?.[1];
    if (status !== undefined) ran = status !== 'stopped';
    mode = /^INFO: backup mode: (\w+)/.exec(line)?.[1] ?? mode;
    const [, size, unit = ''] = /^INFO: archive file size: ([\d.]+)([KMGT]?B)/.exec(line) ?? [];
    if (size !== undefined) bytes = Number(size) * (UNITS[unit] ?? 1);
    const [, vmid, h, m, s] = /^INFO: Finished Backup of VM (\d+) \((\d+):(\d+):(\d+)\)/.exec(line) ?? [];
    if (vmid === undefined) continue;
    const ms = ((Number(h) * 60 + Number(m)) * 60 + Number(s)) * 1000;
    const unpacked =
      file === undefined || written === undefined ? {} : { unpacked: { file, bytes: Number(written) } };
    found.push({ vmid: Number(vmid), node, mode, ran, ms, bytes, ...unpacked });
  }
  return found;
}
