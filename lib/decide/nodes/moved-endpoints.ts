/** Finds the nodes of this host's own cluster that no longer have the address in the inventory. Pure. */

import { isIP } from 'node:net';
import { isEndpointOfNode } from '../../model/cluster/node-key.ts';
import type { Cluster, Inventory } from '../../model/inventory/inventory.ts';
import { isLoopback } from '../../util/address.ts';
import { apiUrlAt, hostIn } from '../../util/url.ts';
import { isUnlistedNode } from './replaced.ts';

/** A cluster as one of its nodes reports it. */
export interface ReportedCluster {
  readonly name: string | undefined;
  readonly nodes: readonly { readonly name: string; readonly ip?: string | undefined }[];
}

/**
 * The reported addresses of the inventory's nodes that have no endpoint, as URLs. Empty unless an endpoint has an
 * address that no node reports, since the owner may have left a node out.
 */
export function movedEndpoints(inventory: Inventory, cluster: Cluster, reported: ReportedCluster): string[] {
  const { name, endpoints } = cluster;
  if (ownClusterName(inventory, reported) !== name) return [];
  const isOutdated = (host: string): boolean =>
    isIP(host) !== 0 && !isLoopback(host) && reported.nodes.every(({ ip }) => ip !== host);
  if (!endpoints.map(hostIn).some(isOutdated)) return [];
  return reported.nodes
    .filter((node) => !isUnlistedNode(inventory, name, node.name))
    .filter((node) => !endpoints.some((endpoint) => isEndpointOfNode(node, endpoint)))
    .flatMap(({ ip }) => (ip === undefined || isIP(ip) === 0 ? [] : apiUrlAt(ip)));
}

/** Names such as pve1 are common, so addresses come first. If several clusters have one, none counts. */
function ownClusterName({ clusters }: Inventory, { name, nodes }: ReportedCluster): string | undefined {
  const [first, another] = Object.values(clusters).filter(({ endpoints }) =>
    endpoints.some((endpoint) => nodes.some(({ ip }) => ip === hostIn(endpoint))),
  );
  return another === undefined ? (first?.name ?? name) : undefined;
}
