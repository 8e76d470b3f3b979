/** The command with which a person says that a node is off, as the inventory allows it. Pure. */
import type { Inventory } from '../../model/inventory/inventory.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import { fencesOf, parseNodeKey } from '../../model/cluster/node-key.ts';

/**
 * The advice to type `proxwarden fence confirm home/pve1`, and what has to be written into the inventory first.
 * `places`: `cluster/node`; `isOn`: a fence says "on" and is not to be believed.
 */
export function confirmOffAdvice(
  inventory: Pick<Inventory, 'clusters'>,
  places: readonly string[],
  isOn: (place: string) => boolean = () => false,
): string {
  const closed = places.filter(
    (place) => !fencesOf(inventory, parseNodeKey(place)).some(({ driver }) => driver === 'manual'),
  );
  const commands = places
    .map((place) => `\`proxwarden fence confirm ${place}${isOn(place) ? ' --despite-power' : ''}\``)
    .join(' and ');
  return closed.length === 0
    ? `type ${commands}`
    : `add \`- manual\` to the fence of ${closed.join(' and ')} in the inventory and type ${commands}`;
}

/** The advice for a node that may still run: switch it off with its fence, if that can do so. */
export function powerOffAdvice(inventory: Pick<Inventory, 'clusters'>, place: string): string {
  const { node } = parseNodeKey(place);
  return fencesOf(inventory, parseNodeKey(place)).some(switchesPower)
    ? `switch ${node} off: \`proxwarden fence off ${place} --yes ${node}\``
    : `make sure that ${node} is off, then ${confirmOffAdvice(inventory, [place])}`;
}

/** The first advice for a silent node: a loose cable is likelier than a death, and looking costs nothing. `then`: what to do with a dead one. */
export function inspectNodeAdvice(node: string, then: string): string {
  return `look whether the network cable of ${node} is in; if it is, ${then}`;
}
