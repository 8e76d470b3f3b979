/** Compares a cluster's members with the nodes in its inventory. Pure. */

import { isEndpointOfNode } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';

/** Whether the node has neither settings nor a guest that may move to it. */
export function isUnlistedNode({ clusters, guests }: Inventory, cluster: string, node: string): boolean {
  return (
    clusters[cluster]?.nodes[node] === undefined &&
    !Object.values(guests).some(({ nodes }) =>
      nodes.some((each) => each.cluster === cluster && each.node === node),
    )
  );
}

type Membership = Pick<ClusterView, 'cluster' | 'quorate' | 'standalone'> & {
  readonly nodes: readonly { readonly name: string }[];
};

/** The nodes with settings in the inventory that are no longer members. */
export function removedNodes({ clusters }: Inventory, view: Membership): string[] {
  if (!view.quorate || view.standalone || view.nodes.length === 0) return [];
  return Object.keys(clusters[view.cluster]?.nodes ?? {}).filter(
    (node) => !view.nodes.some(({ name }) => name === node),
  );
}

export interface Succession {
  readonly old: string;
  readonly node: string;
}

/** Null, unless exactly one node has left, and one with another name has joined. */
export function successionIn(inventory: Inventory, view: Membership): Succession | null {
  const [old, ...alsoRemoved] = removedNodes(inventory, view);
  if (old === undefined || alsoRemoved.length > 0) return null;
  const [joined, another] = view.nodes.filter(({ name }) => isUnlistedNode(inventory, view.cluster, name));
  return joined === undefined || another !== undefined ? null : { old, node: joined.name };
}

/** The online members whose endpoint presents a certificate that the inventory does not accept. */
export function rejectedNodes({ nodes, endpoints }: ClusterView): string[] {
  return nodes
    .filter(
      (node) =>
        node.online &&
        endpoints.some(({ endpoint, failure }) => failure === 'tls' && isEndpointOfNode(node, endpoint)),
    )
    .map(({ name }) => name);
}
