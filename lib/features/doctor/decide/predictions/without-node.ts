/** Simulates what the other nodes of a cluster see when one is gone, and whether they still have quorum. Pure. */

import { quorateWithout } from '../../../../decide/nodes/quorum-without.ts';
import { EMPTY_VIEW } from '../../../../model/cluster/empty-view.ts';
import type { ClusterView } from '../../../../model/cluster/observation.ts';
import type { SurvivingNode } from '../../../../model/cluster/two-node.ts';
import type { ClusterFacts } from '../facts.ts';

/**
 * The other nodes' view once `node` is gone. Quorum needs more than half of the votes. `alone`: the surviving node of
 * two continues, or an operator has lowered its votes.
 */
export function viewWithoutNode(
  view: ClusterView,
  node: string,
  facts: ClusterFacts | undefined,
  at: number,
  alone: SurvivingNode | 'lowered' | null = null,
): ClusterView {
  const gone = view.endpoints.filter((e) => e.node === node).map((e) => e.endpoint);
  const isGone = (endpoint: string): boolean => gone.includes(endpoint);
  const remaining = view.endpoints.find((e) => e.ok && e.quorate && !isGone(e.endpoint));
  if (view.via === null) return view;
  if (remaining === undefined) return viewWithoutQuorum(view, 'no response', isGone);
  const quorate = view.standalone || alone === 'lowered' || quorateWithout(view.nodes, node, facts);
  if (!quorate && alone === null)
    return {
      ...viewWithoutQuorum(view, 'no response', isGone),
      problems: [`no endpoint of cluster ${view.cluster} has quorum`],
    };
  const hasPlug = view.fences.some((f) => f.node === node && f.driver !== 'ha-watchdog' && f.power === 'on');
  return {
    ...view,
    at,
    via: remaining.endpoint,
    quorate,
    ...(quorate || alone === null ? {} : { leftAlone: alone }),
    endpoints: view.endpoints.map((e) =>
      isGone(e.endpoint)
        ? { ...e, ok: false, error: 'no response', quorate: false, online: [] }
        : { ...e, online: e.online.filter((name) => name !== node) },
    ),
    nodes: view.nodes.map((n) =>
      n.name === node ? { ...n, online: false, apiAnswers: false, netstat: null, memUsed: null } : n,
    ),
    details: view.details.filter((d) => d.node !== node),
    // The node has been unreachable for long enough for its watchdog to fire. A plug would be used before that.
    fences: view.fences.map((f) =>
      f.node === node && f.isArmed === true && !hasPlug
        ? { ...f, at, power: 'off', detail: 'its armed watchdog has expired' }
        : f,
    ),
    lineages: view.lineages.filter((l) => l.node !== node),
    unread: [
      ...view.unread,
      ...view.lineages.filter((l) => l.node === node).map(({ vmid }) => ({ node, vmid })),
    ],
  };
}

/** The view of a cluster that has no quorate endpoint. */
export function viewWithoutQuorum(
  view: ClusterView,
  why: string,
  isGone: (endpoint: string) => boolean,
): ClusterView {
  return {
    ...view,
    endpoints: view.endpoints.map((e) =>
      isGone(e.endpoint)
        ? { ...e, ok: false, silent: true, error: why, quorate: false, online: [] }
        : { ...e, quorate: false },
    ),
    ...EMPTY_VIEW,
    problems: [],
  };
}
