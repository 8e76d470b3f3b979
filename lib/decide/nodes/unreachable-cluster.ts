/**
 * Fills in the view of an entirely unreachable cluster from the state. Pure.
 *
 * Only the ProxWarden host observes a stand-alone node, so a lack of response proves nothing; it only makes the node's
 * guests unhealthy while everything else responds. An unreachable multi-node cluster means even less: a site whose
 * uplink is down keeps running.
 */

import { type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { ClusterView, GuestView, NodeView } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';

/**
 * Returns the view with the nodes and guests from the state if nothing in the cluster responds, otherwise unchanged.
 */
export function withLastKnownMembers(
  view: ClusterView,
  { clusters, containers }: Pick<State, 'clusters' | 'containers'>,
): ClusterView {
  const known = clusters[view.cluster];
  if (known === undefined || view.via !== null || !isUnreachable(view)) return view;
  const guests = Object.entries(containers).flatMap(([name, { current, attempts }]) =>
    [current, attempts.at(-1) ?? null].flatMap((at) =>
      at?.cluster === view.cluster ? [lastKnownGuestView(name, at)] : [],
    ),
  );
  return {
    ...view,
    remembered: known.at,
    standalone: known.standalone,
    nodes: known.nodes.map(offlineNodeView),
    guests,
  };
}

/** Every endpoint was tried, and none showed a sign of life. */
function isUnreachable({ endpoints }: ClusterView): boolean {
  return endpoints.length > 0 && endpoints.every((e) => !e.ok && e.silent === true);
}

/** Whether the silence of an endpoint is known only from a proxy's error. */
export function hasProxyError(view: ClusterView | undefined): boolean {
  return view?.endpoints.some(({ isProxyError }) => isProxyError) === true;
}

/** Whether this is a stand-alone node that earlier runs have seen and that is unreachable now. */
export function isUnreachableStandalone(view: ClusterView | undefined): boolean {
  return view?.remembered !== undefined && view.standalone;
}

/**
 * Whether a node's API is unresponsive while most nodes of its cluster respond: the node has just failed, and the
 * others don't report it offline yet. Its guests' failures are then no evidence about the host's network.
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
