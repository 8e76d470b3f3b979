/**
 * Fills in the view of a cluster that is silent as a whole, from the state. Pure.
 *
 * Only the runner can say that a stand-alone node is down, so its silence proves nothing; it only makes the node's
 * containers unhealthy while everything else answers. The silence of a cluster with several nodes says less: a site
 * whose line is cut goes on without us.
 */
import { type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { State } from '../../model/state/state.ts';
import type { ClusterView, GuestView, NodeView } from '../../model/cluster/observation.ts';

/**
 * Returns the view with the nodes and guests that the state remembers, if nothing in the cluster answers; else the
 * view as it is.
 */
export function withLastKnownMembers(
  view: ClusterView,
  { clusters, containers }: Pick<State, 'clusters' | 'containers'>,
): ClusterView {
  const known = clusters[view.cluster];
  if (known === undefined || view.via !== null || !isUnreachable(view)) return view;
  const guests = Object.entries(containers).flatMap(([name, { current, attempt }]) =>
    [current, attempt].flatMap((at) => (at?.cluster === view.cluster ? [lastKnownGuestView(name, at)] : [])),
  );
  return {
    ...view,
    remembered: known.at,
    standalone: known.standalone,
    nodes: known.nodes.map(offlineNodeView),
    guests,
  };
}

/** Every endpoint was asked, and none of them gave a sign of life. */
function isUnreachable({ endpoints }: ClusterView): boolean {
  return endpoints.length > 0 && endpoints.every((e) => !e.ok && e.silent === true);
}

/** Whether this is a stand-alone node that earlier runs have seen and that is silent now. */
export function isUnreachableStandalone(view: ClusterView | undefined): boolean {
  return view?.remembered !== undefined && view.standalone;
}

/**
 * Whether a node's API is silent while most nodes of its cluster answer: it has just died, and the others don't call
 * it offline yet. So the silence of its containers says nothing about the runner's network.
 */
export function isOnlyUnresponsiveNode(view: ClusterView | undefined, node: string): boolean {
  const nodes = view?.nodes ?? [];
  if (nodes.find((n) => n.name === node)?.apiAnswers !== false) return false;
  return nodes.filter((n) => n.apiAnswers === false).length * 2 <= nodes.length;
}

function offlineNodeView({ name, ip }: { name: string; ip: string | null }): NodeView {
  return {
    name,
    ip,
    online: false,
    apiAnswers: false,
    memTotal: null,
    memUsed: null,
    uptimeSeconds: null,
    netstat: null,
    bridges: null,
    machine: null,
  };
}

function lastKnownGuestView(
  name: string,
  { node, vmid, type = 'lxc' }: GuestRef & { node: string },
): GuestView {
  const unknown = { status: 'unknown', tags: [], lock: null, template: false, memMax: null } as const;
  return { ...unknown, tags: [], vmid, type, node, name };
}
