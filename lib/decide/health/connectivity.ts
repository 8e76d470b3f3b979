/** Locates the fault when nothing is known about the guests. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';

/** Whether any canary or node responds. If so, this host's network is not the reason why the rest is unreachable. */
export function hasConnectivity({ canaries, clusters }: Observation): boolean {
  return (
    canaries.some(({ answered }) => answered) ||
    Object.values(clusters).some(({ endpoints }) => endpoints.some(({ ok }) => ok))
  );
}
