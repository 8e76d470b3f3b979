/** Tells an operator beforehand if a recovery may outlast the confirmation that it asks for. */

import { measuredIntervalMs } from '../../decide/health/poll-rate.ts';
import {
  allowsExtension,
  EXTENSION_MS,
  MAX_POLL_GAP_MS,
  offlineNodesLackQuorum,
} from '../../decide/proof/extension.ts';
import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { formatDuration } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { readVotes } from '../operation/extend-confirmation.ts';
import { forecastOf } from '../operation/forecast.ts';

/** A recovery may take this much longer than its forecast. */
const MARGIN = 1.5;

/** The sentence for the question; none if one confirmation is enough. `decisions`: as they would be after it. */
export async function secondConfirmationText(
  context: ActContext,
  observation: Observation | undefined,
  target: Target,
  decisions: readonly Decision[],
): Promise<string[]> {
  const manual = fencesOf(context.inventory, target).find((fence) => fence.driver === 'manual');
  const { totalMs } = forecastOf(context, decisions);
  if (manual === undefined || totalMs * MARGIN < manual.validMs) return [];
  const limitMs = (await willBeExtended(context, observation, target)) ? EXTENSION_MS : manual.validMs;
  if (totalMs * MARGIN < limitMs) return [];
  return [
    `Your confirmation is valid for ${formatDuration(limitMs)}, so you ${totalMs < limitMs ? 'may' : 'will'} have to confirm again for the guests that have not started by then.`,
  ];
}

async function willBeExtended(
  context: ActContext,
  observation: Observation | undefined,
  target: Target,
): Promise<boolean> {
  const view = observation?.clusters[target.cluster];
  const { recentRuns, fenceConfirmed, lastSeenOnline } = context.state.read();
  if (view === undefined || view.via === null || view.standalone) return false;
  if (!allowsExtension(context.inventory, target)) return false;
  if ((measuredIntervalMs(recentRuns) ?? Infinity) >= MAX_POLL_GAP_MS) return false;
  const place = nodeKey(target);
  const earlier = fenceConfirmed[place];
  return (
    view.leftAlone?.other === target.node ||
    (earlier?.lacksQuorumAlone === true && earlier.at >= (lastSeenOnline[place] ?? 0)) ||
    offlineNodesLackQuorum(view.nodes, await readVotes(context, target.cluster))
  );
}
