/** An outage that passes from one instance of a mutual pair to the other gets its all-clear from the second. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { startGraceLeftMs } from '../../../decide/health/start-times.ts';
import { isLeftToPeer } from '../../../decide/mutual/instances.ts';
import { bootTimeOf } from '../../../decide/nodes/booting.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { State } from '../../../model/state/state.ts';
import { TOLD } from '../../../model/state/told.ts';
import { MINUTE_MS } from '../../../util/units.ts';

/** The other instance sends nothing about a guest that recovers before it counts as down there. */
export function withHandovers(
  before: State['told'],
  { decisions, state, observation }: RunResult,
  { guests }: Inventory,
): State['told'] {
  const told = { ...before };
  for (const decision of decisions) {
    const { container, current, kind, verdict } = decision;
    const [guest, record] = [guests[container], state.containers[container]];
    if (record?.down === true && verdict.kind === 'healthy') continue;
    delete told[TOLD.handover + container];
    const bootedAt = current && bootTimeOf(observation, current);
    if (guest === undefined || record?.downSince == null || bootedAt === null) continue;
    const countMs = guest.serviceGraceMs + guest.failureThreshold * Math.max(guest.intervalMs, MINUTE_MS);
    // It grants no start-up time after a start of its own.
    const rebootGraceMs = guest.failover.autostart === 'proxwarden' ? 0 : guest.rebootGraceMs;
    const isCounted =
      observation.at - Math.max(bootedAt, record.downSince) >= countMs &&
      (record.streak?.kind !== 'failing' ||
        startGraceLeftMs({ rebootGraceMs }, record, observation.at - MINUTE_MS) === 0);
    if (isCounted && kind !== 'blocked' && verdict.kind === 'unhealthy' && isLeftToPeer(decision))
      told[TOLD.handover + container] = 'peer';
  }
  return told;
}
