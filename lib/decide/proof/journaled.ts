/**
 * The proof that an operation's journal gives its own rollback. A copy that was stopped and had no autostart stays
 * stopped when its node fails or boots. So does whatever a restore has put in its place, since that has onboot=0. Pure.
 */

import { isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasRequestedStart } from '../../model/phase.ts';
import { isHaStartRequested } from '../copies/ha-guard.ts';
import { bootTimeOf } from '../nodes/booting.ts';

export type SeenStopped = Operation['data']['seenStopped'];

interface JournaledInput {
  readonly guest: Pick<ProtectedGuest, 'name'>;
  readonly observation: Observation;
  /** The source, which is to run again. */
  readonly copy: Pick<Copy, 'cluster' | 'node' | 'vmid'>;
  readonly seenStopped?: SeenStopped;
}

/** The journal proves nothing once the start of a copy has been requested. */
export function seenStoppedBy(op: Operation): SeenStopped {
  return hasRequestedStart(op) ? undefined : op.data.seenStopped;
}

/** The copies on unresponsive nodes that need no further proof. */
export function stoppedByJournal({ guest, observation, copy, seenStopped }: JournaledInput): Copy[] {
  // While the source's node was off, another host or an operator had a reason to start another copy.
  if (seenStopped === undefined || (bootTimeOf(observation, copy) ?? Infinity) > seenStopped.at) return [];
  if (observation.probes[guest.name]?.some(({ answered }) => answered) === true) return [];
  return seenStopped.copies.filter(({ cluster, node, vmid }) => {
    const view = observation.clusters[cluster];
    return !apiResponds(view, node) && !isHaStartRequested(view?.ha.find(({ sid }) => isHaSidOf(sid, vmid)));
  });
}
