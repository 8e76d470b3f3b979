/** Finds the nodes that have joined a cluster since its inventory was written. Pure. */

import { isUnlistedNode } from '../../../../decide/nodes/replaced.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

export function checkUnlistedNodes({ inventory, clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name: cluster, view, facts: { endpoints } }) =>
    (view?.nodes ?? [])
      .filter(({ name }) => isUnlistedNode(inventory, cluster, name))
      // An endpoint that does not respond may be the node's.
      .filter(({ name }) => endpoints.every(({ ok, node }) => ok && node !== name))
      .map(({ name }) =>
        finding(
          'node-unlisted',
          { cluster, kind: 'node', name },
          'the node is not in the inventory',
          'to use it for failovers, run:',
          ['proxwarden init'],
        ),
      ),
  );
}
