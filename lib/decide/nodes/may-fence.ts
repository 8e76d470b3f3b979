/** Decides when a node may be powered off, and when a failed fence is retried. Pure. */

import { fencesOf } from '../../model/cluster/node-key.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { switchesPower } from '../../model/inventory/fence.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { ownMember, peerOf } from '../../model/inventory/mutual.ts';
import type { State } from '../../model/state/state.ts';
import { formatDuration } from '../../util/units.ts';
import { endpointDisagreement } from './disagreement.ts';
import { isPaired, whyPairCannotFence } from './pair.ts';
import { respondingGuestOn, type WithSignsOfLife } from './signs-of-life.ts';
import { whyNotContinueAlone } from './two-node.ts';
import { wrongPlugAlarm, fenceDoubt } from './wrong-plug.ts';

/**
 * Why a node may not be powered off for a failover, or null when it may. `isRequested`: an operator has asked for that
 * failover. In a mutual pair this replaces the second observer, since each node may find the other unreachable.
 */
export function whyNotFence(
  {
    inventory,
    observation,
    state,
    signOfLife = respondingGuestOn,
  }: WithSignsOfLife & {
    readonly inventory: Inventory;
    readonly observation: Observation;
    readonly state: State;
  },
  view: ClusterView,
  name: string,
  isRequested = false,
): string | null {
  const drivers = fencesOf(inventory, { cluster: view.cluster, node: name }).filter(switchesPower);
  if (drivers.length === 0) return `${name} has no fence device`;
  const node = view.nodes.find((n) => n.name === name);
  // With two nodes, the surviving node's report replaces the cluster's, under stricter conditions.
  const alone = view.leftAlone?.other === name;
  const cluster = inventory.clusters[view.cluster];
  const paired = view.standalone && isPaired(cluster) ? cluster : null;
  const isMutual = view.standalone && peerOf(inventory, view.cluster) !== null;
  if (isMutual && !isRequested) return `${name} is powered off only after your confirmation`;
  if (isMutual && ownMember(inventory)?.cluster === view.cluster) return `ProxWarden runs on ${name}`;
  const hasObserver = isMutual || paired !== null || (!view.standalone && (view.quorate || alone));
  if (!hasObserver || node?.online !== false)
    return `no node with quorum reports ${name} as offline, so it will not be fenced`;
  if (view.runnerOnOne === true)
    return `ProxWarden runs on the other node of a two-node cluster without a QDevice, so ${name} will not be fenced`;
  const not = alone ? whyNotContinueAlone(view, { inventory, observation, state }) : null;
  if (not !== null) return `${not.why}, so ${name} will not be fenced`;
  if (
    node.apiAnswers !== false ||
    node.isIsolated === true ||
    view.endpoints.some((e) => e.ok && e.node === name)
  )
    return `the API of ${name} responds, so the node will not be fenced`;
  const split = endpointDisagreement(view);
  if (split !== null) return `${split}, so ${name} will not be fenced`;
  if (node.pingAnswers === true)
    return `${name} responds to ping (${node.ip ?? 'its own address'}), so it will not be fenced`;
  const responding = signOfLife({ inventory, observation, state }, view, name);
  if (responding !== null && responding.source !== 'foreign')
    return `${responding.container} on ${name} responds (${responding.probe}), so ${name} will not be fenced`;
  // The proof gives the reason.
  if (fenceDoubt(state, view, name) !== null) return `${name} will not be fenced automatically`;
  const alarm = wrongPlugAlarm(state, view);
  const why =
    alarm ?? (paired === null ? null : whyPairCannotFence({ inventory, observation, state }, paired, view));
  return why === null ? null : `${why}, so ${name} will not be fenced`;
}

/**
 * The first tries are not delayed, since a device may be restarting. After this many, it probably needs an operator.
 */
export const TRIES_BEFORE_BACKOFF = 3;
const BACKOFF_FIRST_MS = 120_000;
const BACKOFF_MAX_MS = 900_000;

/** The delay (ms) before a device is tried again after this many consecutive failures. */
export function fenceBackoffMs(failed: number): number {
  return failed < TRIES_BEFORE_BACKOFF
    ? 0
    : Math.min(BACKOFF_FIRST_MS * 2 ** (failed - TRIES_BEFORE_BACKOFF), BACKOFF_MAX_MS);
}

/** Why a recently failed automatic fence of `place` (`cluster/node`) is not retried yet; null: it may be. */
export function fenceBackoffReason(
  { fenced, lastSeenOnline }: Pick<State, 'fenced' | 'lastSeenOnline'>,
  place: string,
  now: number,
): string | null {
  const last = fenced[place];
  const failed = last?.failed ?? 0;
  // The node has been seen since, so this is another outage.
  if (last === undefined || failed < TRIES_BEFORE_BACKOFF || (lastSeenOnline[place] ?? 0) > last.at)
    return null;
  const pauseMs = fenceBackoffMs(failed);
  const waitMs = last.at + pauseMs - now;
  // A clock that was set back must not make the pause longer.
  if (waitMs <= 0 || waitMs > pauseMs) return null;
  return `fencing has failed in ${failed} runs; next attempt in ${formatDuration(waitMs)}`;
}
