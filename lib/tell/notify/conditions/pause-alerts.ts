/** Alerts for pauses and maintenance. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { LONG_SUSPENSION_MS, pauseText } from '../../../decide/brakes/suspensions.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { memberName, ownMember } from '../../../model/inventory/mutual.ts';
import { SYSTEM_AUTHOR } from '../../../model/state/empty-state.ts';
import type { Suspension } from '../../../model/state/state.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { shellStep } from '../../../model/steps/steps.ts';
import { advice } from '../../../util/advice.ts';
import { maintenanceLine } from '../../formats/suspensions.ts';
import type { Alert } from '../facts/notices.ts';

const OPEN_ENDED_DELAY_MS = 600_000;

/**
 * Whoever set one may have forgotten it after a day. One without an end time is
 * reported early, so that other operators know of it.
 */
export function pauseAlerts(
  { state: { paused, maintenance }, observation }: RunResult,
  inventory: Inventory,
  now: number,
): Alert[] {
  const own = ownMember(inventory);
  const forgotten = { delayMs: LONG_SUSPENSION_MS, reminderMs: LONG_SUSPENSION_MS };
  const patience = ({ until }: Suspension) =>
    until === null ? { ...forgotten, delayMs: OPEN_ENDED_DELAY_MS } : forgotten;
  const ofProxmox = Object.values(observation.clusters).flatMap(({ cluster, nodes }) =>
    nodes.flatMap((node) => (node.maintenance === true ? [{ cluster, name: node.name }] : [])),
  );
  return [
    ...(paused === null
      ? []
      : [
          {
            key: 'paused' as const,
            container: null,
            about: own === null ? {} : { name: memberName(inventory, own.cluster) },
            text: pauseText(paused, now),
            next: advice`${paused.by === SYSTEM_AUTHOR ? 'unless you are working on a node or guest' : 'to resume'}, run ${proxwarden('unpause')}`,
            // No delay if ProxWarden paused itself, because no operator knows of that pause.
            ...(paused.by === SYSTEM_AUTHOR ? {} : patience(paused)),
          },
        ]),
    ...Object.entries(maintenance).map(([name, suspension]): Alert => ({
      key: `maintenance ${name}`,
      container: name.includes('/') ? null : name,
      text: maintenanceLine(name, suspension, now),
      next: advice`when the work is done, run ${name.includes('/') ? proxwarden('maintenance end', [], { node: name }) : proxwarden('maintenance end', name)}`,
      ...patience(suspension),
    })),
    ...ofProxmox.map(({ cluster, name }): Alert => ({
      key: `maintenance mode ${cluster}/${name}`,
      container: null,
      text: 'guests on this node are not failed over',
      next: advice`to end it, run ${shellStep(`ha-manager crm-command node-maintenance disable ${name}`, 'none')}`,
      ...forgotten,
    })),
  ];
}
