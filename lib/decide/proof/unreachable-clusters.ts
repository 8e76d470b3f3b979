/**
 * Prevents split-brain across clusters: an unreachable cluster that can host a guest's copies may contain a newer copy,
 * created by another ProxWarden host. Pure.
 */

import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { Gate, Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Inventory } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { advice } from '../../util/advice.ts';
import { clustersOf } from '../copies/clusters-and-vmids.ts';
import { fail, pass } from '../gate.ts';
import { allOffAdvice } from '../nodes/prove-off.ts';
import { isUnreachableStandalone } from '../nodes/unreachable-cluster.ts';
import { acceptUnseenRisk } from '../remedies/safeguards.ts';
import { freshOffReading } from './evidence.ts';

export interface UnreachableClustersInput {
  readonly guest: ProtectedGuest;
  readonly observation: Observation;
  readonly cached: GuestState | undefined;
  /** The current copy. If it is on a stand-alone node, that copy's proof covers the node. */
  readonly current: Copy | null;
  readonly now: number;
}

/** The unreachable clusters, except those whose nodes all read "off". */
function unreachableClusters({
  guest,
  observation,
  cached,
  current,
  now,
}: UnreachableClustersInput): string[] {
  return clustersOf(guest, cached).filter((name) => {
    const view = observation.clusters[name];
    if (view?.via != null) return false;
    if (name === current?.cluster && isUnreachableStandalone(view)) return false;
    return view === undefined || !areAllNodesOff(view, now);
  });
}

/** Whether the cluster was known before, and every node of it reads "off" now. A ping overrides that reading. */
function areAllNodesOff(view: ClusterView, now: number): boolean {
  return (
    view.remembered !== undefined &&
    view.nodes.length > 0 &&
    view.nodes.every(
      ({ name, pingAnswers }) => pingAnswers !== true && freshOffReading(view, name, now) !== null,
    )
  );
}

/**
 * Why no copy may be started now, one sentence per cluster; empty: no cluster can hide a copy, or the inventory
 * accepts the risk.
 */
export function unreachableClusterProblems(input: UnreachableClustersInput): string[] {
  if (input.guest.failover.unseenRisk === 'accepted') return [];
  return unreachableClusters(input).map(
    (name) => `cluster ${name} is unreachable and may contain a newer copy of ${input.guest.name}`,
  );
}

/** The same as a gate; null: the guest's copies can only be in one cluster. */
export function clusterVisibilityGate(
  input: UnreachableClustersInput & { readonly inventory: Pick<Inventory, 'clusters'> },
): Gate | null {
  const { guest, observation, cached, current, now } = input;
  const clusters = clustersOf(guest, cached);
  if (clusters.length < 2) return null;
  const hidden = unreachableClusters(input);
  if (hidden.length === 0) {
    const off = clusters.filter((name) => {
      const view = observation.clusters[name];
      return (
        view?.via == null && name !== current?.cluster && view !== undefined && areAllNodesOff(view, now)
      );
    });
    return pass(
      'clusters',
      off.length === 0
        ? 'no unreachable cluster can contain a newer copy'
        : `no newer copy can run in ${off.join(', ')} because all nodes there are powered off`,
    );
  }
  const what = `${hidden.join(', ')} is unreachable and may contain a newer copy of ${guest.name}`;
  if (guest.failover.unseenRisk === 'accepted')
    return pass('clusters', `${what}; the inventory accepts this risk (failover.unseenRisk: accepted)`);
  const places = hidden.flatMap((name) =>
    (observation.clusters[name]?.nodes ?? []).map((node) => ({ cluster: name, node: node.name })),
  );
  const views = hidden.map((name) => observation.clusters[name]);
  const otherwise = advice`; or ${acceptUnseenRisk(views, guest.name) ?? allOffAdvice(input, places)}`;
  return fail('clusters', what, advice`make ${hidden.join(', ')} reachable${otherwise ?? ''}`);
}
