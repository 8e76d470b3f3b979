/** Finds the guests that a command line names. */

import { closestMatch } from '../../inventory/problems.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import { InputError, NodeAsGuestError } from '../../util/errors.ts';
import { getOwn } from '../../util/lists.ts';
import { plainText } from '../../util/text.ts';

/** The guests that the names and --cluster select. Throws InputError for a name that is not in the inventory. */
export function selectGuests(
  inventory: Inventory,
  names: readonly string[],
  cluster: string | undefined,
): Set<string> | undefined {
  for (const name of names) requireGuest(inventory, name);
  if (cluster !== undefined && !Object.hasOwn(inventory.clusters, cluster))
    throw new InputError(
      `unknown cluster ${cluster} (the inventory has ${Object.keys(inventory.clusters).join(', ')})`,
    );
  if (names.length === 0 && cluster === undefined) return undefined;
  const all = Object.values(inventory.guests).filter((c) => cluster === undefined || c.cluster === cluster);
  return new Set(all.filter((c) => names.length === 0 || names.includes(c.name)).map((c) => c.name));
}

/** The guest with that name. Throws an InputError that lists the existing names. */
export function requireGuest(inventory: Inventory, name: string): ProtectedGuest {
  const guest = getOwn(inventory.guests, name);
  if (guest === undefined) {
    const names = Object.keys(inventory.guests);
    const known = `the inventory has ${names.join(', ') || 'no guests'}`;
    const nodes = [
      ...Object.values(inventory.clusters).flatMap((c) =>
        Object.keys(c.nodes).map((node) => ({ cluster: c.name, node })),
      ),
      ...Object.values(inventory.guests).flatMap((each) => each.nodes),
    ];
    if (nodes.some((at) => name === at.node || name === nodeKey(at)))
      throw new NodeAsGuestError(`${name} is a node, not a guest (${known})`, name);
    const suggestion = closestMatch(name, names);
    throw new InputError(
      `unknown guest ${plainText(name, 80)} (${known})`,
      suggestion === undefined ? {} : { hint: `did you mean ${suggestion}?` },
    );
  }
  return guest;
}
