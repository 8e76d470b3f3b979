/** Finds the nodes whose failure nothing would report, because all notification targets need what runs there. Pure. */

import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { mainTargets } from '../../../../model/inventory/notify.ts';
import { proxwarden } from '../../../../model/steps/actions.ts';
import { advice, type Advice } from '../../../../util/advice.ts';
import type { DoctorFacts } from '../facts.ts';
import { lossesWithNode } from '../predictions/node-failure.ts';
import { lossText } from './dependency-text.ts';
import type { Loss } from './locate.ts';

/** One cause for each such node. With a heartbeat there is none, since its monitor alerts instead. */
export function silentFailures(inventory: Inventory, facts: DoctorFacts): Loss[] {
  if (inventory.heartbeat !== null) return [];
  return Object.entries(facts.clusters).flatMap(([cluster, { nodes }]) =>
    nodes.flatMap(({ name: node }) => {
      const lost = lossesWithNode(inventory, facts, { cluster, node }).filter(
        ({ kind }) => kind === 'notification',
      );
      return lost.length === mainTargets(inventory.notify.to).length ? lost.slice(0, 1) : [];
    }),
  );
}

export function silentFailureText(loss: Loss): string {
  return `A failure of ${loss.machine.node} would be silent, because ${lossText(loss)}.`;
}

/** Most targets work without the name server, at a saved address. Without the gateway, none on the internet does. */
export function silentFailureStep({ role }: Loss): Advice {
  return role === 'name-server'
    ? advice`run ${proxwarden('init')} at a terminal, and add a target such as ntfy`
    : 'add a heartbeat to the inventory (docs/notifications.md)';
}
