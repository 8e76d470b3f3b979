/** What commands say in a mutual pair, where each instance has its own guests and its own state. */

import { InventoryError } from '../../inventory/problems.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { memberName, otherMembers } from '../../model/inventory/mutual.ts';
import { listed } from '../../util/text.ts';
import { commandLineOf, type Invocation } from '../command.ts';
import type { CommonArgs } from '../locate/directories.ts';
import { onThisHost, openEffectiveInventory } from '../open/open-inventory.ts';
import type { Session } from '../session.ts';
import { printWarnings } from '../terminal/print.ts';

/** For a command that changes only this host's state, such as a pause. `condition` is appended to the advice. */
export async function warnThatStateIsLocal(
  args: CommonArgs,
  invocation: Invocation,
  condition = '',
): Promise<void> {
  try {
    const inventory = await onThisHost(
      (await openEffectiveInventory(args, invocation)).inventory,
      invocation,
    );
    const others = otherMembers(inventory).map((cluster) => memberName(inventory, cluster));
    if (others.length > 0)
      printWarnings(invocation.io, [
        `this does not apply to ProxWarden on ${listed(others)}; run \`${commandLineOf(invocation)}\` on ${listed(others)} too${condition}`,
      ]);
  } catch (error) {
    // A pause works without an inventory.
    if (!(error instanceof InventoryError)) throw error;
  }
}

/** For a command on all guests: those that were last seen on this instance's node. The others get a warning. */
export function guestsOfThisInstance(
  { inventory, state, invocation }: Session,
  guests: readonly ProtectedGuest[],
): ProtectedGuest[] {
  const { containers } = state.read();
  const clusterOf = ({ name, cluster }: ProtectedGuest): string =>
    containers[name]?.current?.cluster ?? cluster;
  const others = otherMembers(inventory);
  for (const cluster of others) {
    const names = guests.filter((guest) => clusterOf(guest) === cluster).map(({ name }) => name);
    if (names.length > 0)
      printWarnings(invocation.io, [
        `skipping ${listed(names)}; run \`${commandLineOf(invocation)}\` on ${memberName(inventory, cluster)} too`,
      ]);
  }
  return guests.filter((guest) => !others.includes(clusterOf(guest)));
}
