/** With `backup.copy`, nothing prunes the archives of a vmid that no longer exists. `cleanup` names them. */

import { nodeStoragesOf } from '../../decide/backups/keepers.ts';
import { isCopiedOrOwn } from '../../decide/backups/notes.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { orUnknown } from '../../util/errors.ts';
import { counted, shellWord } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';
import type { Session } from '../session.ts';

/** One line for each storage that has some, with the command that deletes them. They may be a guest's last backups. */
export async function leftArchiveLines({ inventory, apis, state, signal }: Session): Promise<string[]> {
  const copied = Object.values(inventory.guests).filter(({ backup }) => backup.copy !== undefined);
  const origins = Object.values(state.read().containers).map(({ current }) =>
    archiveOf(current?.source ?? ''),
  );
  const lines: string[] = [];
  for (const [cluster, api] of apis) {
    if (!copied.some((guest) => guest.cluster === cluster)) continue;
    const { guests = [], storages = [] } = (await orUnknown(api.resources({ signal }), signal)) ?? {};
    const places = copied.flatMap((guest) => nodeStoragesOf(guest, { cluster, storages }));
    for (const [storage, node] of new Map(places.map((place) => [place.storage, place.node]))) {
      const listed = await orUnknown(api.backups(node, storage, { signal }), signal);
      if (listed === undefined) lines.push(`cannot check ${storage} for archives of deleted guests`);
      const left = (listed ?? []).filter(
        (backup) =>
          isCopiedOrOwn(backup.notes) &&
          !backup.protected &&
          !origins.includes(archiveOf(backup.volid)) &&
          !guests.some(({ vmid }) => vmid === backup.vmid),
      );
      if (left.length === 0) continue;
      const size = formatSize(left.reduce((sum, backup) => sum + backup.size, 0));
      const command = left.map(({ volid }) => `pvesm free ${shellWord(volid)}`).join(' && ');
      lines.push(
        `${storage} has ${counted(left.length, 'archive')} of deleted guests (${size}); if you no longer need them, run \`${command}\` on ${node}`,
      );
    }
  }
  return lines;
}
