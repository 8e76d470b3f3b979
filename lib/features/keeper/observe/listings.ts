/** Lists the archives that concern a node, without their configs, each of which takes a second to read. Read-only. */

import { createHash } from 'node:crypto';
import { storageOfNode, type NodeStorage } from '../../../decide/backups/keepers.ts';
import { isCopiedOrOwn } from '../../../decide/backups/notes.ts';
import { mayHaveVmid } from '../../../decide/copies/clusters-and-vmids.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { archiveOf } from '../../../model/cluster/volid.ts';
import type { ObserveInput } from '../../../observe/input.ts';
import { orUnknown } from '../../../util/errors.ts';
import type { KeptGuest } from '../decide/due.ts';

export interface Listings {
  /** Changes with the inventory, the guests' places and the archives. */
  readonly digest: string;
  /** The guests that this node keeps, and whose newest archive it may lack. */
  readonly lacking: readonly KeptGuest[];
  /** The guests with more archives on this node than it retains. */
  readonly crowded: readonly KeptGuest[];
}

export async function listArchives(
  { apis, inventory, signal }: Pick<ObserveInput, 'apis' | 'inventory' | 'signal'>,
  view: ClusterView,
  place: NodeStorage,
  guests: readonly KeptGuest[],
): Promise<Listings> {
  const api = apis.get(view.cluster);
  const isKeptHere = ({ keeper }: KeptGuest): boolean => keeper.node === place.node;
  const sourcesOf = ({ guest, from, current: { node } }: KeptGuest): NodeStorage[] =>
    [from].concat(storageOfNode(guest, view, node) ?? []).map((storage) => ({ node, storage }));
  const keyOf = ({ node, storage }: NodeStorage): string => `${node}/${storage}`;
  /** Undefined: the storage cannot be listed. */
  const lists = new Map<string, readonly BackupView[] | undefined>();
  for (const each of guests.flatMap((kept) => [
    place,
    kept.keeper,
    ...(isKeptHere(kept) ? sourcesOf(kept) : []),
  ]))
    if (api !== undefined && !lists.has(keyOf(each)))
      lists.set(keyOf(each), await orUnknown(api.backups(each.node, each.storage, { signal }), signal));

  const mayLack = (kept: KeptGuest): boolean => {
    const all = [place, ...sourcesOf(kept)].map((each) => lists.get(keyOf(each)));
    if (all.includes(undefined)) return true;
    const [here = [], ...sources] = all.map((list = []) =>
      list.filter(({ vmid }) => vmid === kept.current.vmid),
    );
    const [newest] = sources.flat().toSorted((a, b) => b.at - a.at);
    return newest !== undefined && !here.some(({ volid }) => archiveOf(volid) === archiveOf(newest.volid));
  };
  const isCrowded = (kept: KeptGuest): boolean => {
    const { guest } = kept;
    const ours = (lists.get(keyOf(place)) ?? []).filter(
      (backup) =>
        mayHaveVmid(guest, guest.cluster, backup.vmid) && !backup.protected && isCopiedOrOwn(backup.notes),
    );
    return ours.length > (isKeptHere(kept) ? kept.keep : 0);
  };
  const seen = [
    inventory.digest,
    ...guests.map(({ current, keeper }) => `${current.vmid} ${current.node} ${keeper.node}`),
    ...[...lists].flatMap(([key, list]) => list?.map((b) => `${b.volid} ${b.protected}`).toSorted() ?? [key]),
  ];
  return {
    digest: createHash('sha256').update(seen.join('\n')).digest('hex').slice(0, 12),
    lacking: guests.filter((kept) => isKeptHere(kept) && mayLack(kept)),
    crowded: guests.filter(isCrowded),
  };
}
