/**
 * Tracks nodes that ProxWarden has powered off. It never powers one on automatically: an operator must first find out
 * why the node failed. Pure.
 */

import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import { canPowerOn } from '../../model/inventory/fence.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';

/** The advice to power the node on again. `subject`: how the sentence refers to the node. */
export function powerOnAdvice(
  { clusters }: Pick<Inventory, 'clusters'>,
  { cluster, node }: Target,
  subject = 'it',
): Advice {
  const name = Object.keys(clusters).length === 1 ? node : nodeKey({ cluster, node });
  return canPowerOn(fencesOf({ clusters }, { cluster, node }))
    ? advice`power ${subject} on with ${proxwarden('fence on', name, { yes: node })}`
    : `power ${subject} on manually`;
}

/** The same advice for a view, which may be read while guests still leave the node. Obeying it then would cancel that. */
export function powerOnAfterFailovers(
  inventory: Pick<Inventory, 'clusters'>,
  { containers }: Pick<State, 'containers'>,
  place: Target,
): Advice {
  const hasGuests = Object.values(containers).some(
    ({ down, current }) => down && current !== null && nodeKey(current) === nodeKey(place),
  );
  return advice`${hasGuests ? 'wait until no failover runs, and ' : ''}${powerOnAdvice(inventory, place)}`;
}

/** When ProxWarden powered the node off (epoch ms), if the node has not responded since. */
export function poweredOffTime(
  { fenced }: Pick<State, 'fenced'>,
  place: string,
  answeredAt: number | undefined,
): number | null {
  const offAt = fenced[place]?.offAt ?? null;
  return offAt !== null && (answeredAt === undefined || answeredAt <= offAt + MEMBERSHIP_LAG_MS)
    ? offAt
    : null;
}
