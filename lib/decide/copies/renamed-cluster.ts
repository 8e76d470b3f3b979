/**
 * Recognizes a cluster that was renamed in the inventory at a time when its name cannot change: the notes of copies and
 * the journals contain it. Pure.
 */

import { isRememberedEndpoint, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { State } from '../../model/state/state.ts';
import { getOwn } from '../../util/lists.ts';
import type { Rename } from './renames.ts';

export function renamedClusters(
  { clusters, guests }: Pick<Inventory, 'clusters' | 'guests'>,
  state: Pick<State, 'clusters' | 'containers' | 'recoveries'>,
  running: readonly Operation[],
): Rename[] {
  const inUse = [
    ...Object.entries(state.containers).flatMap(([name, { current, known }]) =>
      [current ?? [], known?.copies ?? []]
        .flat()
        .filter(({ vmid }) => vmid !== (getOwn(guests, name)?.vmid ?? vmid)),
    ),
    ...running.flatMap(({ action }) => action?.from ?? []),
    ...(state.recoveries ?? []).map(({ place }) => parseNodeKey(place)),
  ];
  return [...new Set(inUse.map(({ cluster }) => cluster))].flatMap((from) => {
    if (Object.hasOwn(clusters, from)) return [];
    const nodes = getOwn(state.clusters, from)?.nodes ?? [];
    const same = Object.values(clusters).find(({ endpoints }) =>
      endpoints.some((url) => nodes.some((node) => isRememberedEndpoint(node, url))),
    );
    return same === undefined ? [] : [{ from, to: same.name }];
  });
}
