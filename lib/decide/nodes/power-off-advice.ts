/** Advice on powering a node off or confirming that it is off, as far as the inventory allows. Pure. */

import { fencesOf, parseNodeKey } from '../../model/cluster/node-key.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';

/**
 * The advice to run `proxwarden fence confirm home/pve1`, with any inventory change that is needed first. `places`:
 * `cluster/node`; `isOn`: a fence reports "on" but is not trusted.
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
    ? `run ${commands}`
    : `add \`- manual\` to the fence of ${closed.join(' and ')} in the inventory and run ${commands}`;
}

/** The advice for a node that may still be running: power it off with its fence, if the fence can switch power. */
export function powerOffAdvice(inventory: Pick<Inventory, 'clusters'>, place: string): string {
  const { node } = parseNodeKey(place);
  return fencesOf(inventory, parseNodeKey(place)).some(switchesPower)
    ? `power off ${node} with \`proxwarden fence off ${place} --yes ${node}\``
    : `make sure that ${node} is powered off, then ${confirmOffAdvice(inventory, [place])}`;
}

/**
 * The first advice for an unreachable node: a loose cable is likelier than a failure, and is easy to check. `then`:
 * what to do if the node has failed.
 */
export function inspectNodeAdvice(node: string, then: string): string {
  return `check the network cable of ${node}; if it is connected, ${then}`;
}
