/** Finds the disks that something other than ProxWarden, usually a backup job, is about to fill. Pure. */

import type { ClusterView } from '../../model/cluster/observation.ts';
import type { ConditionKey } from '../../model/conditions.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { formatSize } from '../../util/units.ts';
import { accountOf, floorFor, STOP_MARGIN } from '../space/account.ts';
import type { NodeStorage } from './keepers.ts';

export interface TightDisk extends NodeStorage {
  readonly key: ConditionKey;
  readonly text: string;
  /** The bytes to free, so that the alert ends. */
  readonly missing: number;
}

/** The `backup.copy.from` of each online node. ProxWarden's own backups stop before they would raise this alert. */
export function tightDisks(
  { guests }: Pick<Inventory, 'guests'>,
  { cluster, nodes, storages }: ClusterView,
  { needs }: Pick<State, 'needs'>,
): TightDisk[] {
  const watched = Object.values(guests).flatMap((guest) =>
    guest.cluster === cluster && guest.mode === 'protect' ? (guest.backup.copy?.from ?? []) : [],
  );
  return storages.flatMap((each) => {
    const [{ storage, node, active, shared }, account] = [each, accountOf(each)];
    const isOnline = nodes.some(({ name, online }) => name === node && online);
    if (!watched.includes(storage) || shared || !active || !isOnline || account === null) return [];
    const key = `space ${cluster}/${storage} on ${node}` as const;
    const [free, reserve] = [account.free, floorFor(account, 'copy')];
    const recovered = floorFor(account, 'backup');
    if (free >= (Object.hasOwn(needs, key) ? recovered : reserve + STOP_MARGIN / 4)) return [];
    const text = `${storage} on ${node} has only ${formatSize(free)} free (its reserve is ${formatSize(reserve)}); once a system disk is full, its node can no longer start or change guests`;
    // Whole GiB, since a system disk keeps changing a little.
    return { node, storage, key, text, missing: Math.ceil((recovered - free) / 1024 ** 3) * 1024 ** 3 };
  });
}
