/** Finds the cron job of a cluster from another copy of its inventory, such as the checkout of a CI job. */

import { loadValidParts } from '../../inventory/load.ts';
import type { Cluster } from '../../model/inventory/inventory.ts';
import type { Runtime } from '../../model/runtime.ts';
import { recentCronJobs, type CronJob } from './state-links.ts';

export const NAME_DIRECTORIES =
  "set PROXWARDEN_INVENTORY and PROXWARDEN_STATE in the runner's environment to the directories of the cron job";

/**
 * The `jobs` that may poll one of these clusters. `isCertain`: the job polls all of them. A name alone does not
 * prove that, since many clusters are called `home`.
 */
export function cronJobsOf(
  clusters: readonly Cluster[],
  runtime: Runtime,
  jobs = recentCronJobs(runtime),
): (CronJob & { readonly isCertain: boolean; readonly sharesEndpoint: boolean })[] {
  return jobs.flatMap((job) => {
    const polled = job.inventory === null ? [] : clustersIn(job.inventory, runtime);
    if (polled.length === 0 || clusters.length === 0)
      return { ...job, isCertain: false, sharesEndpoint: false };
    const endpoints = new Set(polled.flatMap((cluster) => cluster.endpoints));
    const shared = clusters.filter((cluster) => cluster.endpoints.some((url) => endpoints.has(url)));
    const hasNamesake = clusters.some(({ name }) => polled.some((cluster) => cluster.name === name));
    const [isCertain, sharesEndpoint] = [shared.length === clusters.length, shared.length > 0];
    return sharesEndpoint || hasNamesake ? { ...job, isCertain, sharesEndpoint } : [];
  });
}

/** A checkout lacks the files that git ignores, so its inventory may be valid only in part. */
export function clustersIn(inventory: string, { env }: Runtime): Cluster[] {
  return Object.values(loadValidParts(inventory, { env }).clusters);
}
