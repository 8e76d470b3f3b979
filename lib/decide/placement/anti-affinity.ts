/** Anti-affinity: finds the current and planned nodes of the other members of a guest's `keepApart` groups. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';
import type { PendingCopy } from '../../model/copies/pending-copy.ts';
import type { ProtectedGuest, Inventory, Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { copiesOf } from '../copies/find-copies.ts';

/** A node that another member of the guest's group uses. */
export interface OccupiedNode {
  readonly target: Target;
  readonly by: string;
  readonly group: string;
  /** The other guest is still being moved there. */
  readonly coming: boolean;
}

export interface AntiAffinityInput {
  readonly guest: ProtectedGuest;
  readonly keepApart: Inventory['keepApart'];
  /** All guests of the inventory, including those that get no decision. */
  readonly guests: Inventory['guests'];
  readonly observation: Observation;
  readonly state: Pick<State, 'containers'>;
  readonly pendingCopies: readonly PendingCopy[];
  /** The targets that this run has already chosen, by guest. */
  readonly chosen: ReadonlyMap<string, Target>;
}

/** The nodes that the other members of the guest's groups are on, or are being moved to. */
export function nodesOccupiedByGroup(input: AntiAffinityInput): OccupiedNode[] {
  const { guest, keepApart, guests, observation, state, pendingCopies, chosen } = input;
  return Object.entries(keepApart).flatMap(([group, names]) =>
    !names.includes(guest.name)
      ? []
      : names
          .filter((name) => name !== guest.name)
          .flatMap((by): OccupiedNode[] => {
            const other = guests[by];
            const current =
              other === undefined ? null : copiesOf(other, observation, state.containers[by]).current;
            const going = [
              // A restore for inspection has no vmid here, and provides no service.
              ...pendingCopies
                .filter((copy) => copy.container === by && copy.vmid !== null)
                .map((copy) => copy.target),
              ...[chosen.get(by)].filter((target) => target !== undefined),
            ];
            return [
              ...(current === null ? [] : [{ target: current, by, group, coming: false }]),
              ...going.map((target) => ({ target, by, group, coming: true })),
            ];
          }),
  );
}

/** Why the guest cannot be placed there; null: no other member of its groups is there. */
export function antiAffinityConflict(
  taken: readonly OccupiedNode[],
  { cluster, node }: Target,
): string | null {
  const neighbor = taken.find(({ target }) => target.cluster === cluster && target.node === node);
  return neighbor === undefined
    ? null
    : `${neighbor.by} ${neighbor.coming ? 'is moving to' : 'is on'} this node, and the guests must be kept apart (keepApart.${neighbor.group})`;
}
