/** Checks that all responding endpoints see the same cluster. Conflicting views prove nothing. Pure. */

import type { ClusterView } from '../../model/cluster/observation.ts';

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
  return node !== undefined && isOutsideCluster(view, node)
    ? `cluster ${view.cluster} reports ${node} as offline although its API responds`
    : null;
}

/** Whether a node responds, although a quorate cluster lists it as offline. */
export function isOutsideCluster(view: ClusterView | null | undefined, node: string): boolean {
  const seen = view?.nodes.find(({ name }) => name === node);
  if (view?.quorate !== true || view.standalone || seen?.online !== false) return false;
  return seen.apiAnswers === true || view.endpoints.some((e) => e.ok && e.node === node);
}

function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}

function membershipText({ endpoint, online }: ClusterView['endpoints'][number]): string {
  return `${endpoint} sees ${online.toSorted().join(', ')}`;
}
