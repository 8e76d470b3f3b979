/** Reads the replication jobs of a cluster, and asks their source nodes for the last runs. */

import type { PveReads } from '../../../pve/api.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import { rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import type { ClusterFacts } from '../decide/facts.ts';

export async function readReplication(
  { inspect }: PveReads,
  online: readonly string[],
  options: CallOptions,
): Promise<Pick<ClusterFacts, 'replicated' | 'replicas'>> {
  const jobs = await inspect.replicationJobs(options);
  // After a migration, a job's source and target are swapped only at its next run.
  const involved = online.filter((node) =>
    jobs.some(({ source, target }) => (source ?? node) === node || target === node),
  );
  const byNode = await Promise.all(
    involved.map(async (node) => {
      try {
        return [[node, await inspect.replicas(node, options)] as const];
      } catch (error) {
        // The state's record of that node is used instead.
        rethrowUnlessRequestFailed(error, options.signal);
        return [];
      }
    }),
  );
  return {
    replicated: jobs.flatMap(({ vmid, enabled }) => (enabled ? [vmid] : [])),
    replicas: Object.fromEntries(byNode.flat()),
  };
}
