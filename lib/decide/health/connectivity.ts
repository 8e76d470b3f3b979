/** Tells whose trouble it is when nothing is known about the containers. Pure. */
import type { Observation } from '../../model/cluster/observation.ts';

/** Whether a canary or a node answers this machine. If so, its own network is not the reason why it can't see the rest. */
export function hasConnectivity({ canaries, clusters }: Observation): boolean {
  return (
    canaries.some(({ answered }) => answered) ||
    Object.values(clusters).some(({ endpoints }) => endpoints.some(({ ok }) => ok))
  );
}
