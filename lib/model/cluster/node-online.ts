/** Whether a node responds. The signs of life that refute a proof are broader: see decide/proof/evidence.ts. Pure. */

import type { ClusterView, EndpointView } from './observation.ts';

/** Whether the node's API has responded to a call through the cluster, so that its guests can be queried. */
export function apiResponds(view: Pick<ClusterView, 'nodes'> | undefined, node: string): boolean {
  return view?.nodes.find((n) => n.name === node)?.apiAnswers === true;
}

/** Whether the node can stop and back up guests: its API responds, or it is itself an endpoint with a quorate view. */
export function isNodeOnline(view: ClusterView, node: string): boolean {
  return apiResponds(view, node) || view.endpoints.some((e) => e.ok && e.node === node && e.quorate);
}

/** A cluster lists a failed node as online for about nine seconds (docs/dev/proxmox.md, “Node failure”). */
export const MEMBERSHIP_LAG_MS = 10_000;

/**
 * The endpoint whose read of the quorum got no response, unless another one has quorum. That permits nothing, and is no
 * loss of quorum either.
 */
export function unknownQuorumAt(endpoints: ClusterView['endpoints']): EndpointView | undefined {
  return endpoints.some(({ ok, quorate }) => ok && quorate)
    ? undefined
    : endpoints.find(({ ok, failure }) => ok && failure === 'network');
}

/** Whether the node responds, but its pvestatd has not reported for five minutes, or not yet since its boot. */
export function lacksStatistics({
  online,
  apiAnswers,
  uptimeSeconds,
}: Pick<ClusterView['nodes'][number], 'online' | 'apiAnswers' | 'uptimeSeconds'>): boolean {
  return online && apiAnswers === true && uptimeSeconds === null;
}

/**
 * A node that claims a quorum whose other responding members all list it as offline. Its corosync has stopped, after
 * which its API repeats the last status (docs/dev/proxmox.md, “Quorum”).
 */
export function staleQuorumNode(view: Pick<ClusterView, 'endpoints'> | null | undefined): string | undefined {
  const responding =
    view?.endpoints.flatMap(({ ok, node, ...rest }) => (ok && node !== null ? { ...rest, node } : [])) ?? [];
  return responding.find(({ node, quorate, online }) => {
    const members = responding.filter((other) => other.node !== node && online.includes(other.node));
    return quorate && members.length > 0 && members.every((other) => !other.online.includes(node));
  })?.node;
}
