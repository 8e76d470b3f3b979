/**
 * Names the backups that nothing prunes: those that a job has made of a deleted copy, and with `backup.copy` the archives
 * of a guest that is gone or unprotected.
 */

import { nodeStoragesOf } from '../../decide/backups/keepers.ts';
import { isCopiedOrOwn } from '../../decide/backups/notes.ts';
import { clustersOf, isSameVmid, mayHaveVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { unprunedAdvice } from '../../decide/leftovers/unpruned-backups.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { isKeptArchive } from '../../model/copies/kept-archive.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { chained } from '../../model/steps/steps.ts';
import { readUnprunedBackups } from '../../observe/backups/deleted-copies.ts';
import { textOf } from '../../util/advice.ts';
import { orUnknown } from '../../util/errors.ts';
import { sum } from '../../util/lists.ts';
import { counted, shellWord } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';
import type { Session } from '../session.ts';

/** `deleted`: the copies that have been deleted since the observation. */
export async function unprunedLines(
  { apis, state, signal }: Session,
  guest: ProtectedGuest,
  { clusters }: Observation,
  deleted: readonly Copy[],
): Promise<string[]> {
  const lines: string[] = [];
  for (const cluster of clustersOf(guest, undefined)) {
    const [api, seen] = [apis.get(cluster), clusters[cluster]];
    if (api === undefined || seen?.quorate !== true) continue;
    const guests = seen.guests.filter(
      ({ vmid }) => !deleted.some((old) => isSameVmid(old, { cluster, vmid })),
    );
    const jobs = (await orUnknown(api.inspect.backupJobs({ signal }), signal)) ?? [];
    const search = { guests: [guest], state: state.read(), api, view: { ...seen, guests }, jobs, signal };
    for (const found of await readUnprunedBackups(search)) {
      // `leftArchiveLines` names these.
      if (found.storage === guest.backup.copy?.from) continue;
      const { text, fix, commands } = unprunedAdvice(found);
      lines.push(`${guest.name}: ${text}; ${textOf(fix)} ${textOf(chained(commands))}`);
    }
  }
  return lines;
}

/** One line for each storage that has some, with the command that deletes them. They may be a guest's last backups. */
export async function leftArchiveLines({ inventory, apis, state, signal }: Session): Promise<string[]> {
  const origins = Object.values(state.read().containers).map(({ current }) =>
    archiveOf(current?.source ?? ''),
  );
  const lines: string[] = [];
  for (const [cluster, api] of apis) {
    const copied = Object.values(inventory.guests).filter(
      (guest) => guest.cluster === cluster && guest.backup.copy !== undefined,
    );
    if (copied.length === 0) continue;
    const resources = await orUnknown(api.resources({ signal }), signal);
    if (resources === undefined) lines.push(`cannot check cluster ${cluster} for archives of deleted guests`);
    const { guests = [], storages = [] } = resources ?? {};
    const own = copied.flatMap((guest) =>
      nodeStoragesOf(guest, { cluster, storages }).map(({ storage }) => storage),
    );
    const isLeft = ({ vmid, storage, notes }: BackupView): boolean => {
      const owner = copied.find((guest) => mayHaveVmid(guest, cluster, vmid));
      // The cleanup of its guest names or deletes a released archive.
      if (isKeptArchive(notes)) return owner === undefined || !own.includes(storage);
      const isGone = !guests.some((guest) => guest.vmid === vmid);
      // A job prunes only the guests that it backs up, so the archives of a deleted copy stay on the system disk.
      if (!own.includes(storage)) return isGone && owner !== undefined && owner.vmid !== vmid;
      // While a copy of the guest exists, the service replaces the archives of its earlier copies.
      const isPruned = owner !== undefined && guests.some((guest) => mayHaveVmid(owner, cluster, guest.vmid));
      return isCopiedOrOwn(notes) && !isPruned;
    };
    for (const { node, storage } of storages) {
      if (!own.includes(storage) && !copied.some(({ backup }) => backup.copy?.from === storage)) continue;
      const listed = await orUnknown(api.backups(node, storage, { signal }), signal);
      if (listed === undefined)
        lines.push(`cannot check ${storage} on ${node} for archives of deleted guests`);
      const left = (listed ?? []).filter(
        (each) => isLeft(each) && !each.protected && !origins.includes(archiveOf(each.volid)),
      );
      if (left.length === 0) continue;
      const size = formatSize(sum(left.map((backup) => backup.size)));
      const command = left.map(({ volid }) => `pvesm free ${shellWord(volid)}`).join(' && ');
      lines.push(
        `${storage} has ${counted(left.length, 'archive')} (${size}) of guests that are deleted, replaced or no longer protected; if you do not need them, run \`${command}\` on ${node}`,
      );
    }
  }
  return lines;
}
