/** Whether a node answers. What counts as a sign of life against a proof is wider: `alive` in ../proof/evidence.ts. Pure. */
import type { ClusterView } from './observation.ts';

/** Whether the node's API has answered a call through the cluster, so that it can be asked about its guests. */
export function apiResponds(view: Pick<ClusterView, 'nodes'> | undefined, node: string): boolean {
  return view?.nodes.find((n) => n.name === node)?.apiAnswers === true;
}

/**
 * Whether the node can be told to stop and to back up: its API answers, or it is an endpoint with a quorate view
 * itself.
 */
export function isNodeOnline(view: ClusterView, node: string): boolean {
  return apiResponds(view, node) || view.endpoints.some((e) => e.ok && e.node === node && e.quorate);
}
