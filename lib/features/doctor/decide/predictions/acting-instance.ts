/** Predicts for the instance of a mutual pair that would act, whichever node `doctor` runs on. Pure. */

import type { Inventory, ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import { asInstanceOn, memberName, ownMember } from '../../../../model/inventory/mutual.ts';
import type { DoctorFacts } from '../facts.ts';
import { currentCopies, type Simulation } from './simulate.ts';

/**
 * Returns the inventory and state as the acting instance of a mutual pair sees them. The guests are on one node, whose
 * own instance handles a failed service, while the other one handles a failed node.
 */
export function asActingInstance(
  inventory: Inventory,
  facts: DoctorFacts,
  isNodeFailure: boolean,
  [guest]: readonly ProtectedGuest[],
  supposed: Simulation,
): { readonly inventory: Inventory; readonly supposed: Simulation; readonly runOn?: string } {
  if (inventory.mutual === undefined || guest === undefined) return { inventory, supposed };
  const at = currentCopies(inventory, facts).get(guest.name)?.cluster;
  const acting = inventory.mutual.nodes.find(({ cluster }) => (cluster === at) !== isNodeFailure);
  if (acting === undefined) return { inventory, supposed };
  // This host's pause and maintenance do not apply to the other instance.
  const isOwn = acting.cluster === ownMember(inventory)?.cluster;
  const state = isOwn ? supposed.state : { ...supposed.state, paused: null, maintenance: {} };
  return {
    inventory: asInstanceOn(inventory, acting),
    supposed: { ...supposed, state },
    runOn: memberName(inventory, acting.cluster),
  };
}
