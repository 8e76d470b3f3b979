/** Decides whether a guest may get back the onboot that `autostart: proxwarden` has turned off. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { clustersOf } from './clusters-and-vmids.ts';
import { allCopies, type Copies } from './find-copies.ts';
import { copyName } from './names.ts';

/** Why onboot=1 on the current copy could start a second copy; null: it can't. */
export function onbootReturnObstacle(
  guest: ProtectedGuest,
  copies: Copies,
  observation: Observation,
  record: GuestState | undefined,
): string | null {
  for (const cluster of clustersOf(guest, record)) {
    const view = observation.clusters[cluster];
    if (view?.quorate !== true) return `cluster ${cluster} is unreachable or has no quorum`;
    const offline = view.nodes.find(({ online }) => !online);
    if (offline !== undefined) return `${offline.name} is offline`;
  }
  const [problem] = copies.problems;
  if (problem !== undefined) return problem;
  for (const copy of allCopies(copies).filter((other) => other !== copies.current)) {
    const detail = detailOfCopy(observation, copy);
    if (detail?.onboot !== false)
      return `${copyName(copy, guest.cluster)} ${detail === undefined ? 'cannot be read' : 'has onboot=1'}`;
  }
  return null;
}
