/** The title of the alert about incomplete cluster views. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import { listed } from '../../util/text.ts';

/**
 * A failed stand-alone node stays unreachable after its guests have left, and the last of two nodes has no quorum until
 * the failover. Every guest is still monitored then, so the title names only what is missing.
 */
export function sightTitle(
  { containers, inconclusive }: Pick<State, 'containers' | 'inconclusive'>,
  { clusters }: Pick<Observation, 'clusters'>,
): string {
  const views = Object.values(clusters);
  const unreachable = views.filter(({ via }) => via === null).map(({ cluster }) => cluster);
  const hidesGuest = Object.values(containers).some(
    ({ current, verdict }) =>
      current !== null && unreachable.includes(current.cluster) && verdict?.kind !== 'unhealthy',
  );
  if (inconclusive !== null || hidesGuest || unreachable.length === views.length)
    return 'ProxWarden cannot monitor your guests';
  if (unreachable.length > 0)
    return `${listed(unreachable)} ${unreachable.length === 1 ? 'is' : 'are'} unreachable`;
  return `no quorum in ${listed(views.filter(({ quorate }) => !quorate).map(({ cluster }) => cluster))}`;
}
