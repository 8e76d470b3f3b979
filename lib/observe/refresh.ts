/**
 * Repeats the reads of an observation that have become too old for a proof. Read-only.
 *
 * A proof accepts only recent reads, but slow checks, plugs or archives can make a poll outlast that limit. So a
 * cluster that has a guest in trouble is read again if its view has aged. Membership and fences come first, because
 * they decide which guests matter. The details of those guests follow, together with the checks of services whose node
 * has gone offline. The new evidence replaces the old, while facts (facts.ts) and signs of life are kept. A poll
 * refreshes once. An action also repeats unanswered checks, and tries further rounds while its reads are too old.
 */

import { assess } from '../decide/decide.ts';
import { readTimeOf, showsSignOfLife } from '../decide/nodes/unreachable-since.ts';
import { MAX_READ_AGE_MS } from '../decide/proof/evidence.ts';
import type { ClusterView, Observation } from '../model/cluster/observation.ts';
import { withReadings } from '../model/cluster/reading.ts';
import { withFailedStorages } from './backups/storage-hosts.ts';
import { repeatUnansweredChecks } from './checks/check-timeouts.ts';
import { planDetailReads } from './cluster/detail-plan.ts';
import { isPlainStart, unresponsiveNodesOf, withPlannedGuests } from './cluster/detail-reads.ts';
import { prefetchDetails, rehearseStartReads, withReusedReads } from './cluster/prefetch.ts';
import { readBootTimes, readTasksOfLostNodes } from './cluster/view-details.ts';
import { mapViews, type ViewDeps } from './cluster/view.ts';
import { withFacts } from './facts.ts';
import { readFences, watchdogReads } from './nodes/fences.ts';
import { pollCluster, runChecks, type ResolvedInput } from './poll.ts';

/** If a poll took longer than this (slow checks, plugs, archives), the cluster is read again at its end. */
const REFRESH_AFTER_MS = 7_500;
const EXTRA_REFRESHES = 3;
/** A proof after the stop needs more reads. Unless the first round leaves this much time for them, they are tried out. */
const REHEARSE_AFTER_MS = MAX_READ_AGE_MS / 2;
/** The rest is a margin for the start. */
const MAX_AGE_BEFORE_STOP_MS = 0.9 * MAX_READ_AGE_MS;

/**
 * The third round of reads. While slow checks, plugs or archives were read, the first cluster and fence readings became
 * too old for a proof, so they are read again. If an action depends on them, all parts of the proof are read together.
 */
export async function withFreshEvidence(
  input: ResolvedInput,
  first: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
  tookMs: ReadonlyMap<string, number>,
): Promise<Observation> {
  if (input.focus === undefined) {
    // A cluster that is slow itself is rarely quicker the second time.
    const quick = [...deps].filter(([name]) => (tookMs.get(name) ?? 0) <= REFRESH_AFTER_MS);
    return refresh(input, first, first, new Map(quick));
  }
  const ageOf = ({ clusters }: Observation): number =>
    Math.max(
      0,
      ...Object.values(clusters).map(({ via, at }) =>
        via === null ? 0 : Math.abs(input.runtime.clock.now() - at),
      ),
    );
  const limitMs = input.before === 'stop' ? MAX_AGE_BEFORE_STOP_MS : MAX_READ_AGE_MS;
  let observation = await refresh(input, first, first, deps);
  let bestMs = ageOf(observation);
  // One slow call spoils a proof, and its own reads are cheaper to repeat than the whole observation.
  for (let left = EXTRA_REFRESHES; left > 0 && bestMs > limitMs; left -= 1) {
    observation = await refresh(input, observation, first, deps);
    bestMs = Math.min(bestMs, ageOf(observation));
  }
  return input.before === 'stop' && bestMs > limitMs ? { ...observation, tooSlowMs: bestMs } : observation;
}

/** The facts come from `first`, because a failed read of an earlier refresh may have lost a guest or a node. */
async function refresh(
  input: ResolvedInput,
  observation: Observation,
  first: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<Observation> {
  const { inventory, state, runtime, signal, timeouts } = input;
  const now = runtime.clock.now();
  const isForAction = input.focus !== undefined;
  const aged = [...deps].filter(([name]) => {
    const view = observation.clusters[name];
    return (
      view !== undefined &&
      (view.via !== null || view.remembered !== undefined) &&
      now - view.at > (input.before === 'stop' ? REHEARSE_AFTER_MS : REFRESH_AFTER_MS)
    );
  });
  if (aged.length === 0) return observation;
  const { troubled } = planDetailReads(input, observation);
  const stale = new Map(aged.filter(([name]) => troubled.has(name)));
  const prefetched = new Map(
    [...stale].map(([name, d]) => [
      name,
      isForAction ? prefetchDetails(d, observation.clusters[name]?.details ?? []) : d,
    ]),
  );
  const reuse = {
    names: input.focus ?? new Set<string>(),
    isPlain: isPlainStart(input, observation, troubled),
  };
  const [probes, { clusters }] = await Promise.all([
    isForAction && stale.size > 0
      ? repeatUnansweredChecks(observation.probes, inventory.guests, { runtime, signal, timeouts })
      : observation.probes,
    mapViews(observation, stale, async (before, d) => {
      const unresponsive = unresponsiveNodesOf(before, troubled);
      const lean = isForAction ? withReusedReads(prefetched.get(before.cluster) ?? d, before, reuse) : d;
      const [view, read, bootTimes] = await Promise.all([
        pollCluster(lean, input),
        readFences(before, unresponsive, state, d),
        reuse.isPlain ? {} : readBootTimes(before, d),
        input.before === 'stop' ? rehearseStartReads(d, before.details) : undefined,
      ]);
      // The backups and privileges of a cluster that has only now responded were not read, so its view stays stale.
      if (isForAction && before.via === null && view.via !== null && !view.standalone)
        return { ...before, fences: read };
      const fences = [
        ...read.filter(({ driver }) => driver !== 'ha-watchdog'),
        // A node that responded a moment ago may count as isolated by now.
        ...watchdogReads(view, unresponsiveNodesOf(view, troubled), state, d),
      ];
      const signs = earlierSigns(before, view, readTimeOf(observation, before));
      return withFacts(
        { ...withReadings(view, { fences }, bootTimes), ...signs },
        first.clusters[view.cluster],
      );
    }),
  ]);
  const polled = withFailedStorages({ ...observation, probes, clusters });
  const plan = planDetailReads(input, polled);
  const [rechecked, detailed] = await Promise.all([
    recheckOnOfflineNodes(input, polled),
    mapViews(polled, prefetched, async (view, d) => {
      if (view.via === null) return view;
      const [read, tasks] = await Promise.all([
        withPlannedGuests(view, plan, d),
        readTasksOfLostNodes(view, d),
      ]);
      return withFacts(withReadings(read, tasks), first.clusters[view.cluster]);
    }),
  ]);
  return { ...detailed, probes: { ...probes, ...rechecked } };
}

/** A sign of life counts even if the node is silent again at the end of the poll. `at`: when `before` had been read. */
function earlierSigns(before: ClusterView, view: ClusterView, at: number): Pick<ClusterView, 'earlierSigns'> {
  const isAlive = (name: string): boolean =>
    view.nodes.some((node) => node.name === name && showsSignOfLife(node));
  const lost =
    before.via === null ? [] : before.nodes.filter((node) => showsSignOfLife(node) && !isAlive(node.name));
  const signs = [...(before.earlierSigns ?? []), ...lost.map(({ name }) => ({ node: name, at }))];
  return signs.length === 0 ? {} : { earlierSigns: signs };
}

/**
 * Rechecks services that responded if their node is now offline. The service may have failed with the node since, so
 * its response no longer shows that it is running.
 */
async function recheckOnOfflineNodes(
  input: ResolvedInput,
  observation: Observation,
): Promise<Observation['probes']> {
  const assessments = assess(input.inventory, observation, input.state);
  const toRecheck = assessments.flatMap(({ guest, copies: { current } }) => {
    const answered = observation.probes[guest.name]?.some((p) => p.answered) === true;
    const view = current === null ? undefined : observation.clusters[current.cluster];
    const online = view?.nodes.find((node) => node.name === current?.node)?.online;
    return answered && online === false ? [guest] : [];
  });
  if (toRecheck.length === 0) return {};
  const views = Promise.resolve(Object.values(observation.clusters));
  return (await runChecks(input, toRecheck, [], views)).containers;
}
