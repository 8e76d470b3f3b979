/** Locates the fault when nothing is known about the guests. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';

/** Whether any canary or node responds. If so, this host's network is not the reason why the rest is unreachable. */
export function hasConnectivity({ canaries, clusters }: Observation): boolean {
  return (
    canaries.some(({ answered }) => answered) ||
    Object.values(clusters).some(({ endpoints }) => endpoints.some(({ ok }) => ok))
  );
}

/**
 * Whether checks that are all inconclusive point to this host's network. While a node responds, only a silent canary
 * does, and only if no other problem explains it.
 */
export function isHostNetworkInDoubt(observation: Observation, hasOtherProblem: boolean): boolean {
  if (!hasConnectivity(observation)) return true;
  return !hasOtherProblem && observation.canaries.some(({ answered }) => !answered);
}
