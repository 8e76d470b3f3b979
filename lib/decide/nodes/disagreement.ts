/** Checks that all responding endpoints see the same cluster. Conflicting views prove nothing. Pure. */

import { staleQuorumNode } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';

/**
 * Why the views cannot be trusted, as one clause; null: they agree. Two quorate views with different members indicate a
 * membership change in progress or manually altered votes, and no decision may rely on them. With `node`, also reports
 * a quorate view that lists that node as offline while its API responds: only its corosync link is down.
 */
export function endpointDisagreement(view: ClusterView, node?: string): string | null {
  if (view.standalone) return null;
  const quorate = view.endpoints.filter((e) => e.ok && e.quorate);
  const [first, ...others] = quorate;
  const differing = others.find((e) => !sameNames(e.online, first?.online ?? []));
  if (first !== undefined && differing !== undefined)
    return `the nodes of cluster ${view.cluster} disagree (${membershipText(first)}; ${membershipText(differing)})`;
  const stale = staleQuorumNode(view);
  if (stale !== undefined) return `${stale} claims quorum although the other nodes do not see it`;
  return node !== undefined && isOutsideCluster(view, node)
    ? `cluster ${view.cluster} reports ${node} as offline although its API responds`
    : null;
}

/** Whether a node responds, although its cluster lists it as offline. */
export function isOutsideCluster(view: ClusterView | null | undefined, node: string): boolean {
  if (staleQuorumNode(view) === node) return true;
  const seen = view?.nodes.find(({ name }) => name === node);
  if (view?.quorate !== true || view.standalone || seen?.online !== false) return false;
  return seen.apiAnswers === true || view.endpoints.some((e) => e.ok && e.node === node);
}

/**
 * The responding nodes, if there are several and no two see each other: corosync has failed then, and not a node. One
 * side alone proves no contact, since a node whose corosync has stopped keeps its last list of members.
 */
export function isolatedNodes(view: ClusterView | undefined): string[] {
  const responding = view?.endpoints.filter(({ ok }) => ok) ?? [];
  const names = [...new Set(responding.flatMap(({ node }) => node ?? []))].toSorted();
  const sees = (a: string, b: string): boolean =>
    responding.some(({ node, online }) => node === a && online.includes(b));
  const hasContact = names.some((a) => names.some((b) => a !== b && sees(a, b) && sees(b, a)));
  return names.length > 1 && !hasContact ? names : [];
}

/** A restart of corosync alone would leave the QDevice's service stopped. */
export function restartCorosyncStep(view: ClusterView | null | undefined): Step {
  return shellStep(
    `systemctl restart corosync${view?.hasQdevice === true ? ' corosync-qdevice' : ''}`,
    'none',
  );
}

export function reconnectAdvice(view: ClusterView | undefined): Advice {
  const check = 'check the network between the nodes';
  return isolatedNodes(view).length === 0
    ? check
    : advice`${check}; if it works, run ${restartCorosyncStep(view)} on each`;
}

function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}

function membershipText({ endpoint, online }: ClusterView['endpoints'][number]): string {
  return `${endpoint} sees ${online.toSorted().join(', ')}`;
}
