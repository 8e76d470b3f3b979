/** Simulates an operator's confirmation that a node is powered off. Pure. */

import { fencesOf } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';

/** The observation after `fence confirm`; null: the inventory accepts no confirmation for that node. */
export function withConfirmation(
  {
    inventory,
    observation,
    now,
  }: { readonly inventory: Inventory; readonly observation: Observation; readonly now: number },
  { cluster, node }: Target,
): Observation | null {
  const view = observation.clusters[cluster];
  if (view === undefined || !fencesOf(inventory, { cluster, node }).some(({ driver }) => driver === 'manual'))
    return null;
  const read = { node, driver: 'manual', power: 'off' as const, at: now, detail: 'confirmed by an operator' };
  return {
    ...observation,
    clusters: { ...observation.clusters, [cluster]: { ...view, fences: [...view.fences, read] } },
  };
}
