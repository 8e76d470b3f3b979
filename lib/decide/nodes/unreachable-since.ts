/** Tracks how long nodes have been unreachable, as observed by this host's runs. Pure. */

import { isRememberedEndpoint, nodeKey } from '../../model/cluster/node-key.ts';
import { MEMBERSHIP_LAG_MS } from '../../model/cluster/node-online.ts';
import type { ClusterView, NodeView, Observation } from '../../model/cluster/observation.ts';
import type { Inventory, Target } from '../../model/inventory/inventory.ts';
import { isLater, isSetBack, MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';
import type { State } from '../../model/state/state.ts';
import { MINUTE_MS } from '../../util/units.ts';
import { wasShutDownManually } from './shutdown.ts';

/** A gap of more than this many intervals between two polls counts as unobserved. */
const GAP_INTERVALS = 3;
const MIN_INTERVAL_MS = 5 * MINUTE_MS;

type Silence = State['silent'][string];
type ReachabilityState = Pick<
  State,
  'silent' | 'lastSeenOnline' | 'clusters' | 'fenced' | 'fenceConfirmed' | 'nodeStops' | 'returned'
>;

/** Whether there is any sign of life of the machine itself. */
export function showsSignOfLife(node: NodeView): boolean {
  return node.online || node.apiAnswers === true || node.pingAnswers === true;
}

/** Whether the view shows a sign of life of a node that the state has as silent. The next poll may miss it. */
export function endsSilence({ silent }: Pick<State, 'silent'>, view: ClusterView): boolean {
  const alive = [
    ...view.nodes.filter(showsSignOfLife).map(({ name }) => name),
    ...(view.earlierSigns ?? []).map(({ node }) => node),
  ];
  return alive.some((node) => silent[nodeKey({ cluster: view.cluster, node })] !== undefined);
}

/** When a view of this observation had been read. A slow poll reads it again at its end. */
export function readTimeOf(observation: Pick<Observation, 'at'>, view: ClusterView): number {
  return Math.max(observation.at, view.at);
}

/** Whether a view that was read later has been recorded. */
export function isOvertaken({ clusters }: Pick<State, 'clusters'>, view: ClusterView, now: number): boolean {
  return isLater(clusters[view.cluster]?.readAt, view.at, now);
}

/**
 * Records in the state which nodes of a view were reachable and which were not. `at`: when the view had been read. A
 * sign of life counts however late it is recorded, but silence does not replace a newer result.
 */
export function recordReachability(
  state: ReachabilityState,
  view: ClusterView,
  inventory: Pick<Inventory, 'guests'>,
  at: number,
  now = at,
): void {
  const { cluster } = view;
  for (const sign of view.earlierSigns ?? [])
    recordSignOfLife(state, { cluster, node: sign.node }, { at: sign.at, now, isLate: true });
  if (view.via === null) {
    for (const place of poweredNodes(state, view))
      if (!isLater(state.fenced[place]?.offAt, at, now)) delete state.fenced[place]?.offAt;
    // Such a node may have outdated configs, so it does not count as seen online. But it is not off either.
    for (const { ok, node } of view.endpoints) {
      const place = nodeKey({ cluster, node: node ?? '' });
      if (ok && (state.fenceConfirmed[place]?.at ?? Infinity) < view.at) delete state.fenceConfirmed[place];
    }
    return;
  }
  const isLate = isOvertaken(state, view, now);
  for (const node of view.nodes) {
    const target = { cluster, node: node.name };
    const place = nodeKey(target);
    if (showsSignOfLife(node)) recordSignOfLife(state, target, { at, now, isLate });
    else if (!isLate && !isLater(state.lastSeenOnline[place], at, now))
      state.silent[place] = extendSilence(
        silenceOf(state, target),
        maxPollGapMs(inventory, cluster),
        at,
        now,
      );
  }
}

function silenceOf(
  { silent, clusters }: Pick<State, 'silent' | 'clusters'>,
  node: Target,
): Silence | undefined {
  return silent[nodeKey(node)] ?? clusters[node.cluster]?.silent;
}

/** `isLate`: a later read may have found the node silent. */
export function recordSignOfLife(
  state: ReachabilityState,
  node: Target,
  { at, now, isLate }: { readonly at: number; readonly now: number; readonly isLate: boolean },
): void {
  const [place, silence] = [nodeKey(node), silenceOf(state, node)];
  if (!isLater(state.lastSeenOnline[place], at, now)) state.lastSeenOnline[place] = at;
  // A clock that is ahead has dated it, so it would become valid later.
  if (isSetBack(state.fenceConfirmed[place]?.at, now)) delete state.fenceConfirmed[place];
  if (at > (state.fenced[place]?.offAt ?? Infinity) + MEMBERSHIP_LAG_MS) delete state.fenced[place]?.offAt;
  if (silence === undefined) return;
  if (!isLate && !isLater(silence.at, at, now)) {
    recordReturn(state, place, silence.since, at);
    delete state.silent[place];
  } else if (silence.since <= at) {
    // Only the last poll is known to have found the node silent since then.
    silence.at = Math.max(silence.at, at);
    silence.since = silence.at;
  }
}

function recordReturn(state: ReachabilityState, place: string, silentSince: number, now: number): void {
  const outageAt = wasShutDownManually(state, place, silentSince) ? state.returned?.[place]?.outageAt : now;
  state.returned = {
    ...state.returned,
    [place]: { at: now, ...(outageAt === undefined ? {} : { outageAt }) },
  };
}

/**
 * Nodes (`cluster/node`) of a cluster without quorum that have power again, regardless of who powered them off. A node
 * that has booted alone refuses connections to its API (docs/dev/proxmox.md, “Quorum”).
 */
export function poweredNodes(
  { clusters }: Pick<State, 'clusters'>,
  { cluster, endpoints }: ClusterView,
): string[] {
  const up = endpoints.filter(({ ok, failure, silent }) => ok || (failure === 'network' && silent !== true));
  return (clusters[cluster]?.nodes ?? [])
    .filter((node) => up.some(({ endpoint }) => isRememberedEndpoint(node, endpoint)))
    .map(({ name }) => nodeKey({ cluster, node: name }));
}

/** Records that a stand-alone node is unreachable. Only this host observes it, so the record is kept on its cluster. */
export function recordUnreachableStandalone(
  { clusters }: Pick<State, 'clusters'>,
  { cluster }: ClusterView,
  inventory: Pick<Inventory, 'guests'>,
  at: number,
  now: number,
): void {
  const known = clusters[cluster];
  if (known !== undefined)
    known.silent = extendSilence(known.silent, maxPollGapMs(inventory, cluster), at, now);
}

function extendSilence(before: Silence | undefined, gap: number, at: number, now: number): Silence {
  return before !== undefined && (isLater(before.at, at, now) || isStillValid(before, gap, at))
    ? { since: before.since, at: Math.max(before.at, at) }
    : { since: at, at };
}

/**
 * Until when (epoch ms) a guest on that node may have written data: the first run that found the node unreachable,
 * provided that all later runs did too. Returns `now` if the node is online or was not observed (no runs, lost state).
 */
export function mayHaveWrittenUntil(
  { silent, clusters }: Pick<State, 'silent' | 'clusters'>,
  inventory: Pick<Inventory, 'guests'>,
  { cluster, node }: { readonly cluster: string; readonly node: string },
  now: number,
): number {
  const record = silent[nodeKey({ cluster, node })] ?? clusters[cluster]?.silent;
  return record !== undefined && isStillValid(record, maxPollGapMs(inventory, cluster), now)
    ? Math.min(record.since, now)
    : now;
}

/** How long (ms) the node has been continuously unreachable; null: not observed. */
export function unreachableForMs(
  { silent }: Pick<State, 'silent'>,
  inventory: Pick<Inventory, 'guests'>,
  { cluster, node }: { readonly cluster: string; readonly node: string },
  now: number,
): number | null {
  const record = silent[nodeKey({ cluster, node })];
  return record === undefined || !isStillValid(record, maxPollGapMs(inventory, cluster), now)
    ? null
    : now - record.since;
}

/**
 * Whether a record of unreachability is still valid. A poll in the future means that the clock was set back; one that
 * is too old means that the clock jumped or the runs stopped.
 */
function isStillValid({ since, at }: Silence, gap: number, now: number): boolean {
  return since <= at && at <= now + MAX_CLOCK_SKEW_MS && now - at <= gap;
}

/** If two polls are further apart than this (ms), anything may have happened in between. */
export function maxPollGapMs({ guests }: Pick<Inventory, 'guests'>, cluster: string): number {
  const intervals = Object.values(guests)
    .filter((c) => c.cluster === cluster)
    .map((c) => c.intervalMs);
  return GAP_INTERVALS * Math.max(MIN_INTERVAL_MS, ...intervals);
}
