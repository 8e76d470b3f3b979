/** Reads everything that a run needs into one serialisable value. Read-only. */
import { isHostDown } from '../decide/backups/storages.ts';
import type { Assessment } from '../decide/decision-input.ts';
import { trackedClusters } from '../decide/copies/removed-guests.ts';
import type { ClusterView, Observation, ProbeResult } from '../model/cluster/observation.ts';
import type { ProtectedGuest } from '../model/inventory/inventory.ts';
import { clustersOf } from '../decide/copies/clusters-and-vmids.ts';
import { isStoppedCacheValid, isRunningCacheValid } from '../decide/copies/read-cache.ts';
import { withLastUpsState } from '../decide/health/battery.ts';
import { withLastKnownMembers } from '../decide/nodes/unreachable-cluster.ts';
import { withConfirmationsSince } from '../decide/nodes/silent-peer.ts';
import { unreachableForMs } from '../decide/nodes/unreachable-since.ts';
import { pingNode } from './nodes/node-ping.ts';
import { probeAll } from './checks/probe-pool.ts';
import { addBackupLocks } from './backups/backup-locks.ts';
import { addFences, watchdogReads } from './nodes/fences.ts';
import { addDetails, withLastingFacts } from './cluster/view-details.ts';
import { addOtherNode } from './nodes/booted-alone.ts';
import {
  probeUnlessNodeFailed,
  failedNodeOf,
  probeWithTimeoutCache,
  repeatUnansweredChecks,
} from './checks/check-timeouts.ts';
import { markHostOnClusterNode, viewOfSurvivor } from './nodes/two-node-survivor.ts';
import { createTimeoutCache, oldestTimeoutIn, probeKey, type TimeoutCache } from './checks/timeout-cache.ts';
import { addOfflineLineages } from './cluster/offline-configs.ts';
import { clusterView, type ViewDeps } from './cluster/view.ts';
import { planDetailReads, readDetails, unresponsiveNodesOf } from './cluster/detail-reads.ts';
import type { ObserveInput } from './input.ts';
import { confirmOutdated, suspectOutdated } from './cluster/outdated.ts';
import { withCopy } from './checks/guest-probes.ts';
import { addOperatorChanges } from './cluster/operator-changes.ts';
import { withPairView } from './nodes/pair.ts';
import { prefetchDetails } from './cluster/prefetch.ts';
import { isFresh } from '../decide/proof/evidence.ts';
import { addBackupFacts } from './backups/backup-facts.ts';

/** If a poll took longer than this (slow checks, plugs, archives), the cluster is read again at its end. */
const REFRESH_AFTER_MS = 7_500;
const EXTRA_REFRESHES = 3;

/**
 * Makes an observation: cluster views, checks and canaries concurrently, then the details of everything unhealthy. With
 * `focus`, an action may depend on a timeout, so each request gets its full time. Without it, the poll is
 * informational, and does not wait for targets that were unresponsive in the last run.
 */
export async function observe(input: ObserveInput): Promise<Observation> {
  const timeouts = input.timeouts ?? createTimeoutCache(input.runtime.clock, input.signal);
  try {
    const machine = input.inventory.mutual === undefined ? undefined : await input.runtime.machine?.();
    const now = input.runtime.clock.now();
    const state =
      machine === undefined ? input.state : withConfirmationsSince(input.state, now - machine.upMs);
    return await timeouts.during(() => observeWith({ ...input, state, timeouts }));
  } finally {
    if (input.timeouts === undefined) timeouts.close();
  }
}

type ResolvedInput = ObserveInput & { readonly timeouts: TimeoutCache };

async function observeWith(input: ResolvedInput): Promise<Observation> {
  const { inventory, state, runtime, signal, timeouts } = input;
  const guests = Object.values(inventory.guests).filter(
    (c) => c.mode !== 'off' && (input.only?.has(c.name) ?? true),
  );
  const clusters = new Set([
    ...focusedGuests(input, guests).flatMap((c) => clustersOf(c, state.containers[c.name])),
    ...(input.only === undefined ? trackedClusters(inventory, state) : []),
  ]);
  // A node of a pair is assessed together with its witness.
  for (const name of clusters) {
    const peer = inventory.clusters[name]?.pair?.peer.cluster;
    if (peer !== undefined) clusters.add(peer);
  }
  const cachedRecords = Object.values(input.useCachedCopies === true ? state.containers : {});
  const resting = new Map(cachedRecords.flatMap((c) => Object.entries(c.resting)));
  const running = new Map(cachedRecords.flatMap((c) => Object.entries(c.running)));
  const deps = new Map<string, ViewDeps>();
  for (const name of clusters) {
    const cluster = inventory.clusters[name];
    const api = input.apis.get(name);
    const quiet = input.focus === undefined ? knownUnresponsiveNodes(name, input) : undefined;
    if (cluster !== undefined && api !== undefined)
      deps.set(name, {
        api,
        cluster,
        runtime,
        signal,
        timeouts,
        quiet,
        cachedLineage: (guest, lists) => {
          const key = `${name}/${guest.node}/${guest.vmid}`;
          const now = runtime.clock.now();
          const [rests, runs] = [resting.get(key), running.get(key)];
          if (rests !== undefined && isStoppedCacheValid(rests, guest, lists, now)) return rests.line;
          return runs !== undefined && isRunningCacheValid(runs, guest, lists, now) ? runs.line : undefined;
        },
      });
  }
  const tookMs = new Map<string, number>();
  const pendingViews = Promise.all(
    [...deps.values()].map(async (d) => {
      const view = await pollCluster(d, input);
      tookMs.set(view.cluster, runtime.clock.now() - view.at);
      return view;
    }),
  );
  const [views, probes] = await Promise.all([
    pendingViews,
    runChecks(input, guests, [...clusters], pendingViews),
  ]);
  const observation: Observation = {
    version: 2,
    at: runtime.clock.now(),
    inventory: inventory.digest,
    canaries: withLastUpsState(probes.canaries, input.state.batteries, runtime.clock.now()),
    probes: probes.containers,
    clusters: Object.fromEntries(views.map((view) => [view.cluster, view])),
    backups: [],
  };
  suspectOutdated(input, observation);
  await readDetails(input, observation, deps);
  await refreshStaleViews(input, observation, deps, tookMs);
  // One slow call spoils a proof, and its own reads are cheaper to repeat than the whole observation.
  const isSpoiled = (view: ClusterView): boolean =>
    view.via !== null && !isFresh(view.at, runtime.clock.now());
  for (let left = input.focus === undefined ? 0 : EXTRA_REFRESHES; left > 0; left -= 1)
    if (Object.values(observation.clusters).some(isSpoiled))
      await refreshStaleViews(input, observation, deps, tookMs);
  await confirmOutdated(input, observation, deps);
  await addOperatorChanges(input, observation, deps);
  await addOtherNode(input, observation, deps);
  addBackupFacts(observation, state);
  for (const view of Object.values(observation.clusters)) {
    const standbys = view.details.flatMap(({ standby }) => standby ?? []);
    if (standbys.length > 0) view.standbys = standbys;
  }
  // An aborted read resembles a timeout, and timeouts count as evidence, so an aborted poll must not be used.
  signal?.throwIfAborted();
  if (input.focus !== undefined) backdate(observation, guests, timeouts);
  return observation;
}

function pollCluster(deps: ViewDeps, input: ResolvedInput): Promise<ClusterView> {
  return withPairView(pollNodes(deps, input), deps.cluster, input);
}

/**
 * The cluster's view. For an unresponsive cluster, it has the last known nodes and guests, and the nodes' ping results.
 */
async function pollNodes(
  deps: ViewDeps,
  input: Pick<ResolvedInput, 'inventory' | 'state'>,
): Promise<ClusterView> {
  const view = await viewOfSurvivor(withLastKnownMembers(await clusterView(deps), input.state), deps, input);
  await markHostOnClusterNode(view, deps);
  await addOfflineLineages(view, input, deps);
  if (view.remembered !== undefined)
    await Promise.all(
      view.nodes.map(async (node) => {
        node.pingAnswers = await pingNode(deps.runtime, node.ip ?? null, deps.signal);
      }),
    );
  return view;
}

/** The guests whose clusters are polled. For guests outside the focus, only the check results are needed. */
function focusedGuests(
  { focus }: ObserveInput,
  guests: readonly ProtectedGuest[],
): readonly ProtectedGuest[] {
  return focus === undefined ? guests : guests.filter((c) => focus.has(c.name));
}

/**
 * Backdates the observation. If a target was unresponsive before the poll and still is, the observation is only as
 * recent as the last request that got its full timeout.
 */
function backdate(observation: Observation, guests: readonly ProtectedGuest[], timeouts: TimeoutCache): void {
  const probedAt = guests.flatMap(({ name, checks }) =>
    checks.map((spec) => timeouts.probes.askedAt(probeKey(name, spec)) ?? Infinity),
  );
  for (const view of Object.values(observation.clusters))
    view.at = Math.min(view.at, oldestTimeoutIn(view, timeouts), ...probedAt);
}

/** Nodes that have been unresponsive in every run up to the last one, with their addresses. */
function knownUnresponsiveNodes(
  cluster: string,
  { inventory, state, runtime }: ResolvedInput,
): Map<string, string | null> {
  const now = runtime.clock.now();
  const known = state.clusters[cluster]?.nodes ?? [];
  const still = known.filter(
    ({ name: node }) => unreachableForMs(state, inventory, { cluster, node }, now) !== null,
  );
  return new Map(still.map(({ name, ip }) => [name, ip]));
}

async function runChecks(
  input: ResolvedInput,
  guests: readonly ProtectedGuest[],
  clusters: readonly string[],
  views: Promise<readonly ClusterView[]>,
) {
  const { inventory, runtime, signal, timeouts, state, focus, services = true } = input;
  const jobs = [
    ...clusters.flatMap((name) =>
      (inventory.clusters[name]?.canaries ?? []).map((spec) => ({ key: '', spec })),
    ),
    ...(services ? guests : []).flatMap((guest) => guest.checks.map((spec) => ({ key: guest.name, spec }))),
  ];
  const failedNodes = new Map(
    guests.map((guest) => [
      guest.name,
      views.then(
        (seen) => failedNodeOf(guest, seen, state),
        () => null,
      ),
    ]),
  );
  const results = await probeAll(
    jobs,
    async (spec, inner, key) => {
      if (focus === undefined) {
        const on = failedNodes.get(key);
        return on === undefined
          ? runtime.probe(spec, inner)
          : probeUnlessNodeFailed(await withCopy(spec, input, views), { runtime, signal: inner, dead: on });
      }
      return probeWithTimeoutCache(spec, key, { runtime, signal: inner, timeouts });
    },
    {
      clock: runtime.clock,
      // Only pings need the slot count, so other checks skip the search for fping.
      slots: jobs.some(({ spec }) => spec.kind === 'ping') ? await runtime.slots?.() : undefined,
      signal,
    },
  );
  const byGuest: Record<string, ProbeResult[]> = {};
  for (const guest of guests) byGuest[guest.name] = results.get(guest.name) ?? [];
  return { canaries: results.get('') ?? [], containers: byGuest };
}

/**
 * The third round of reads. While slow checks, plugs or archives were read, the first cluster and fence readings became
 * too old for a proof, so they are read again. If an action depends on them, all parts of the proof are read together.
 */
async function refreshStaleViews(
  input: ResolvedInput,
  observation: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
  tookMs: ReadonlyMap<string, number>,
): Promise<void> {
  const { inventory, runtime, signal, timeouts } = input;
  const now = runtime.clock.now();
  const isForAction = input.focus !== undefined;
  const aged = Object.values(observation.clusters).filter(
    (view) =>
      (view.via !== null || view.remembered !== undefined) &&
      now - view.at > REFRESH_AFTER_MS &&
      // A cluster that is slow itself is rarely quicker the second time.
      (isForAction || (tookMs.get(view.cluster) ?? 0) <= REFRESH_AFTER_MS),
  );
  if (aged.length === 0) return;
  const { troubled } = planDetailReads(input, observation);
  const old = aged.filter((view) => troubled.has(view.cluster));
  const detailDeps = new Map(deps);
  const renewChecks = async (): Promise<void> => {
    if (!isForAction || old.length === 0) return;
    observation.probes = await repeatUnansweredChecks(observation.probes, inventory.guests, {
      runtime,
      signal,
      timeouts,
    });
  };
  await Promise.all([
    renewChecks(),
    ...old.map(async (before) => {
      const d = deps.get(before.cluster);
      if (d === undefined) return;
      if (isForAction) detailDeps.set(before.cluster, prefetchDetails(d, before.details));
      const [view] = await Promise.all([
        pollCluster(d, input),
        addFences(before, unresponsiveNodesOf(before, troubled), input.state, d),
      ]);
      // The backups and privileges of a cluster that has only now responded were not read, so its view stays stale.
      if (isForAction && before.via === null && view.via !== null && !view.standalone) return;
      const {
        mayGuard,
        offByShell,
        maySysModify,
        mayNameDisks,
        mappingGrants,
        spaceGrants,
        lacksNetworkPrivilege,
        powerTasks,
        dumps,
        silentConfigs,
      } = before;
      const fences = [
        ...before.fences.filter((f) => f.driver !== 'ha-watchdog'),
        ...watchdogReads(view, unresponsiveNodesOf(before, troubled), input.state, d),
      ];
      const problems = [...new Set([...view.problems, ...before.problems])];
      const nodes = view.nodes.map((node) =>
        withLastingFacts(
          node,
          before.nodes.find(({ name }) => name === node.name),
        ),
      );
      for (const storage of view.storages) {
        const earlier = before.storages.filter((candidate) => candidate.storage === storage.storage);
        if (earlier.some(({ reservesVmDisks }) => reservesVmDisks === true)) storage.reservesVmDisks = true;
        const host = earlier.find(({ node }) => node === storage.node)?.host;
        if (host !== undefined) storage.host = host;
        if (isHostDown(storage, observation.clusters)) storage.active = false;
      }
      observation.clusters[before.cluster] = {
        ...view,
        nodes,
        fences,
        mayGuard,
        ...(offByShell === undefined ? {} : { offByShell }),
        maySysModify,
        mayNameDisks,
        ...(mappingGrants === undefined ? {} : { mappingGrants }),
        ...(spaceGrants === undefined ? {} : { spaceGrants }),
        ...(lacksNetworkPrivilege === undefined ? {} : { lacksNetworkPrivilege }),
        ...(powerTasks === undefined ? {} : { powerTasks }),
        ...(dumps === undefined ? {} : { dumps }),
        ...(before.outdated === undefined ? {} : { outdated: before.outdated }),
        ...(silentConfigs === undefined ? {} : { silentConfigs }),
        problems,
      };
    }),
  ]);
  const { assessments, details } = planDetailReads(input, observation);
  await Promise.all([
    recheckOnOfflineNodes(input, observation, assessments),
    ...old.map(async ({ cluster }) => {
      const view = observation.clusters[cluster];
      const d = detailDeps.get(cluster);
      if (view === undefined || view.via === null || d === undefined) return;
      await addDetails(view, details.get(cluster) ?? [], d);
      // A backup may have started since the first reads, and its lock must not pass for a stale one.
      await addBackupLocks(view, d);
    }),
  ]);
}

/**
 * Rechecks services that responded if their node is now offline. The service may have failed with the node since, so
 * its response no longer shows that it is running.
 */
async function recheckOnOfflineNodes(
  input: ResolvedInput,
  observation: Observation,
  assessments: readonly Assessment[],
): Promise<void> {
  const toRecheck = assessments.flatMap(({ guest, copies: { current } }) => {
    const answered = observation.probes[guest.name]?.some((p) => p.answered) === true;
    const view = current === null ? undefined : observation.clusters[current.cluster];
    const online = view?.nodes.find((node) => node.name === current?.node)?.online;
    return answered && online === false ? [guest] : [];
  });
  if (toRecheck.length === 0) return;
  const views = Promise.resolve(Object.values(observation.clusters));
  Object.assign(observation.probes, (await runChecks(input, toRecheck, [], views)).containers);
}
