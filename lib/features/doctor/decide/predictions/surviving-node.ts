/** Determines whether one of two nodes would continue alone if the other failed (`lowerVotes: after-fence`). Pure. */

import type { SurvivingNode } from '../../../../model/cluster/two-node.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import type { DoctorFacts } from '../facts.ts';

/** The view with which a run would continue after `other` fails; null: the run would do nothing without quorum. */
export function survivorWithout(
  { clusters }: Pick<Inventory, 'clusters'>,
  { clusters: facts, observation, runner }: Pick<DoctorFacts, 'clusters' | 'observation' | 'runner'>,
  cluster: string,
  other: string,
): SurvivingNode | null {
  const nodes = observation.clusters[cluster]?.nodes ?? [];
  const left = nodes.find(({ name }) => name !== other);
  if (clusters[cluster]?.lowerVotes === undefined || nodes.length !== 2 || left?.online !== true) return null;
  if (facts[cluster]?.qdevice !== null) return null;
  const guests = observation.clusters[cluster]?.details ?? [];
  const isHere =
    nodes.some(({ ip }) => ip != null && runner.addresses.includes(ip)) ||
    guests.some(({ macs }) => macs.some((mac) => runner.macs.includes(mac)));
  return isHere ? null : { node: left.name, other, bootedAt: left.bootedAt ?? 0 };
}
