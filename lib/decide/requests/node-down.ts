/** Works out what `failover --node` would do for guests that wait for an operator since their node is down. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision, FailoverRequest } from '../../model/decision.ts';
import { ruleOf } from '../../model/gate-rules.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { groupBy } from '../../util/lists.ts';
import { tooOldBackup } from '../gate.ts';
import { withConfirmation } from '../nodes/simulate-confirmation.ts';
import { isUnreachableStandalone } from '../nodes/unreachable-cluster.ts';
import { nodesToConfirmTogether } from '../nodes/wrong-plug.ts';
import { decideBatch } from './batch-request.ts';

export interface NodeDown extends Target {
  /**
   * For each waiting guest, the decision on an operator's request, after a confirmation where one is needed and
   * accepted.
   */
  readonly requested: readonly Decision[];
}

export function nodesDown(situation: Situation, decisions: readonly Decision[]): NodeDown[] {
  const waiting = decisions.flatMap(({ container, kind, gates, current }) => {
    const view = current === null ? undefined : situation.observation.clusters[current.cluster];
    const failed = gates.filter(({ ok }) => !ok);
    const needsOperator =
      failed.some(
        (gate) => gate.gate === 'auto' || gate.confirms !== undefined || ruleOf(gate).isErrorState === true,
      ) || tooOldBackup({ gates }) !== undefined;
    // A suspension has a separate alert.
    const isHeld = failed.some((gate) => ruleOf(gate).hasOwnAlert === true);
    return kind === 'blocked' &&
      needsOperator &&
      !isHeld &&
      current !== null &&
      view !== undefined &&
      !isNodeOnline(view, current.node)
      ? [{ container, cluster: current.cluster, node: current.node }]
      : [];
  });
  return [...groupBy(waiting, nodeKey)].flatMap(([place, guests]) => {
    const [first] = guests;
    if (first === undefined) return [];
    const { cluster, node } = first;
    const names = guests.map(({ container }) => container);
    const decideOn = (observation: Observation): Decision[] =>
      decideByHand({ ...situation, observation }, names);
    const unconfirmed = decideOn(situation.observation);
    const isNeeded = unconfirmed.some(({ gates }) => gates.some(({ confirms }) => confirms === place));
    const confirmed =
      isNeeded && wouldAcceptConfirmation(situation, first) ? withConfirmation(situation, first) : null;
    return [{ cluster, node, requested: confirmed === null ? unconfirmed : decideOn(confirmed) }];
  });
}

/** What `failover` would decide for these guests. */
export function decideByHand(situation: Situation, guests: readonly string[]): Decision[] {
  const requests = new Map(
    guests.map((container): [string, FailoverRequest] => [container, { container, mode: 'by-hand' }]),
  );
  return decideBatch({ ...situation, busy: new Map(), pendingCopies: [] }, requests);
}

/** `fence confirm` refuses while a fence reports power, and does not count alone after a possibly wrong plug. */
export function wouldAcceptConfirmation(
  { observation, state }: Situation,
  { cluster, node }: Target,
): boolean {
  const hasPower = observation.clusters[cluster]?.fences.some(
    (read) => read.node === node && read.power === 'on',
  );
  return hasPower !== true && nodesToConfirmTogether(state, nodeKey({ cluster, node })).length === 0;
}

/** Why the observation does not show the guests of a cluster; null: it does. */
export function whyUnread({ clusters }: Observation, { cluster }: Pick<Target, 'cluster'>): string | null {
  const view = clusters[cluster];
  if (view === undefined || view.via !== null || isUnreachableStandalone(view)) return null;
  return [`no node with quorum responds in cluster ${cluster}`, ...view.problems].join('; ');
}
