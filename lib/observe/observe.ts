/** Reads everything that a run needs to know into one serialisable value. Never writes. */
import type { Assessment } from '../decide/case.ts';
import { followedClusters } from '../decide/copies/left-inventory.ts';
import type { ClusterView, Observation, ProbeResult } from '../model/observation.ts';
import type { Container } from '../model/inventory.ts';
import { clustersOf } from '../decide/copies/clusters-and-vmids.ts';
import { stillRests, stillRuns } from '../decide/copies/resting.ts';
import { withMemory } from '../decide/health/battery.ts';
import { recalled } from '../decide/nodes/silent-cluster.ts';
import { silentFor } from '../decide/nodes/silent-since.ts';
import { pingNode } from './node-ping.ts';
import { probeAll } from './prober.ts';
import { addFences, watchdogReads } from './fences.ts';
import { addDetails } from './additions.ts';
import { addOtherNode } from './booted-alone.ts';
import { askUnlessDead, deadNodeOf, listenTo } from './services.ts';
import { markOwnNode, viewOfSurvivor } from './left-alone.ts';
import { createSilences, oldestIn, probeKey, type Silences } from './silences.ts';
import { addSilentCopies } from './silent-configs.ts';
import { clusterView, type ViewDeps } from './view.ts';
import { whatToReadNext, deepen, silentOf } from './deepen.ts';
import type { ObserveInput } from './input.ts';
import { confirmOutdated, suspectOutdated } from './outdated.ts';

/** If a look took longer than this (slow checks, plugs, archives), the cluster is read once more at its end. */
const RENEW_AFTER_MS = 7_500;

/**
 * Makes an observation: cluster views, probes and canaries at the same time, then the details of everything in trouble. With
 * `focus`, an action may depend on a silence, so each question gets its full time. Without it, the look only informs, and does
 * not wait for things that were silent in the last run.
 */
export async function observe(input: ObserveInput): Promise<Observation> {
  const silences = input.silences ?? createSilences(input.runtime.clock, input.signal);
  try {
    return await silences.during(() => observeWith({ ...input, silences }));
  } finally {
    if (input.silences === undefined) silences.close();
  }
}

type Given = ObserveInput & { readonly silences: Silences };

async function observeWith(input: Given): Promise<Observation> {
  const { inventory, state, runtime, signal, silences } = input;
  const containers = Object.values(inventory.containers).filter(
    (c) => c.mode !== 'off' && (input.only?.has(c.name) ?? true),
  );
  const clusters = new Set([
    ...lookedAt(input, containers).flatMap((c) => clustersOf(c, state.containers[c.name])),
    ...(input.only === undefined ? followedClusters(inventory, state) : []),
  ]);
  const spared = Object.values(input.spareResting === true ? state.containers : {});
  const resting = new Map(spared.flatMap((c) => Object.entries(c.resting)));
  const running = new Map(spared.flatMap((c) => Object.entries(c.running)));
  const deps = new Map<string, ViewDeps>();
  for (const name of clusters) {
    const cluster = inventory.clusters[name];
    const api = input.apis.get(name);
    const quiet = input.focus === undefined ? quietIn(name, input) : undefined;
    if (cluster !== undefined && api !== undefined)
      deps.set(name, {
        api,
        cluster,
        runtime,
        signal,
        silences,
        quiet,
        restingLine: (guest, lists) => {
          const key = `${name}/${guest.node}/${guest.vmid}`;
          const now = runtime.clock.now();
          const [rests, runs] = [resting.get(key), running.get(key)];
          if (rests !== undefined && stillRests(rests, guest, lists, now)) return rests.line;
          return runs !== undefined && stillRuns(runs, guest, lists, now) ? runs.line : undefined;
        },
      });
  }
  const tookMs = new Map<string, number>();
  const looking = Promise.all(
    [...deps.values()].map(async (d) => {
      const view = await look(d, input);
      tookMs.set(view.cluster, runtime.clock.now() - view.at);
      return view;
    }),
  );
  const [views, probes] = await Promise.all([looking, probe(input, containers, [...clusters], looking)]);
  const observation: Observation = {
    version: 2,
    at: runtime.clock.now(),
    inventory: inventory.digest,
    canaries: withMemory(probes.canaries, input.state.batteries, runtime.clock.now()),
    probes: probes.containers,
    clusters: Object.fromEntries(views.map((view) => [view.cluster, view])),
    backups: [],
  };
  suspectOutdated(input, observation);
  await deepen(input, observation, deps);
  await renew(input, observation, deps, tookMs);
  await confirmOutdated(input, observation, deps);
  await addOtherNode(input, observation, deps);
  for (const view of Object.values(observation.clusters)) {
    const standbys = view.details.flatMap(({ standby }) => standby ?? []);
    if (standbys.length > 0) view.standbys = standbys;
  }
  // An interrupted read looks like silence, and silence is evidence, so such a look must not be used.
  signal?.throwIfAborted();
  if (input.focus !== undefined) dateBack(observation, containers, silences);
  return observation;
}

/** The cluster's view. For a silent cluster, it has the remembered nodes and guests, and whether the nodes answer a ping. */
async function look(deps: ViewDeps, input: Pick<Given, 'inventory' | 'state'>): Promise<ClusterView> {
  const view = await viewOfSurvivor(recalled(await clusterView(deps), input.state), deps, input);
  await markOwnNode(view, deps);
  await addSilentCopies(view, input, deps);
  if (view.remembered !== undefined)
    await Promise.all(
      view.nodes.map(async (node) => {
        node.pingAnswers = await pingNode(deps.runtime, node.ip ?? null, deps.signal);
      }),
    );
  return view;
}

/** The containers whose clusters are looked at. For neighbours, only the probes are needed. */
function lookedAt({ focus }: ObserveInput, containers: readonly Container[]): readonly Container[] {
  return focus === undefined ? containers : containers.filter((c) => focus.has(c.name));
}

/**
 * Dates the observation back. If something was silent before the look and still is, the observation is only as young as the
 * last question that got its full time.
 */
function dateBack(observation: Observation, containers: readonly Container[], silences: Silences): void {
  const asked = containers.flatMap(({ name, checks }) =>
    checks.map((spec) => silences.probes.askedAt(probeKey(name, spec)) ?? Infinity),
  );
  for (const view of Object.values(observation.clusters))
    view.at = Math.min(view.at, oldestIn(view, silences), ...asked);
}

/** Nodes that have been silent in every run up to the last one, with their addresses. */
function quietIn(cluster: string, { inventory, state, runtime }: Given): Map<string, string | null> {
  const now = runtime.clock.now();
  const known = state.clusters[cluster]?.nodes ?? [];
  const still = known.filter(
    ({ name: node }) => silentFor(state, inventory, { cluster, node }, now) !== null,
  );
  return new Map(still.map(({ name, ip }) => [name, ip]));
}

async function probe(
  input: Given,
  containers: readonly Container[],
  clusters: readonly string[],
  views: Promise<readonly ClusterView[]>,
) {
  const { inventory, runtime, signal, silences, state, focus, services = true } = input;
  const jobs = [
    ...clusters.flatMap((name) =>
      (inventory.clusters[name]?.canaries ?? []).map((spec) => ({ key: '', spec })),
    ),
    ...(services ? containers : []).flatMap((container) =>
      container.checks.map((spec) => ({ key: container.name, spec })),
    ),
  ];
  const dead = new Map(
    containers.map((container) => [
      container.name,
      views.then(
        (seen) => deadNodeOf(container, seen, state),
        () => null,
      ),
    ]),
  );
  const results = await probeAll(
    jobs,
    async (spec, inner, key) => {
      if (focus === undefined) {
        const on = dead.get(key);
        return on === undefined
          ? runtime.probe(spec, inner)
          : askUnlessDead(spec, { runtime, signal: inner, dead: on });
      }
      return listenTo(spec, key, { runtime, signal: inner, silences });
    },
    {
      clock: runtime.clock,
      // Only pings need the number of slots, so other checks don't look for fping.
      slots: jobs.some(({ spec }) => spec.kind === 'ping') ? await runtime.slots?.() : undefined,
      signal,
    },
  );
  const byContainer: Record<string, ProbeResult[]> = {};
  for (const container of containers) byContainer[container.name] = results.get(container.name) ?? [];
  return { canaries: results.get('') ?? [], containers: byContainer };
}

/**
 * The third round. While slow checks, plugs or archives were read, the first answers of the cluster and the fences grew too old
 * for a proof, so they are asked again.
 */
async function renew(
  input: Given,
  observation: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
  tookMs: ReadonlyMap<string, number>,
): Promise<void> {
  const now = input.runtime.clock.now();
  const aged = Object.values(observation.clusters).filter(
    (view) =>
      (view.via !== null || view.remembered !== undefined) &&
      now - view.at > RENEW_AFTER_MS &&
      // A cluster that is slow itself won't be quicker the second time.
      (tookMs.get(view.cluster) ?? 0) <= RENEW_AFTER_MS,
  );
  if (aged.length === 0) return;
  const { troubled } = whatToReadNext(input, observation);
  const old = aged.filter((view) => troubled.has(view.cluster));
  await Promise.all(
    old.map(async (before) => {
      const d = deps.get(before.cluster);
      if (d === undefined) return;
      const [view] = await Promise.all([
        look(d, input),
        addFences(before, silentOf(before, troubled), input.state, d),
      ]);
      const {
        mayGuard,
        offByShell,
        maySysModify,
        mayNameDisks,
        powerTasks,
        backupLocks,
        dumps,
        silentConfigs,
      } = before;
      const fences = [
        ...before.fences.filter((f) => f.driver !== 'ha-watchdog'),
        ...watchdogReads(view, silentOf(before, troubled), input.state, d),
      ];
      const problems = [...new Set([...view.problems, ...before.problems])];
      // Bridges, processor and version don't change in that time.
      const nodes = view.nodes.map((node) => {
        const {
          bridges = null,
          machine = null,
          version,
          machines,
          flags,
          leftOut,
        } = before.nodes.find((n) => n.name === node.name) ?? {};
        return {
          ...node,
          bridges,
          machine,
          machines,
          flags,
          version,
          ...(leftOut === undefined ? {} : { leftOut }),
        };
      });
      for (const storage of view.storages)
        if (before.storages.some((one) => one.storage === storage.storage && one.reservesVmDisks === true))
          storage.reservesVmDisks = true;
      observation.clusters[before.cluster] = {
        ...view,
        nodes,
        fences,
        mayGuard,
        ...(offByShell === undefined ? {} : { offByShell }),
        maySysModify,
        mayNameDisks,
        ...(powerTasks === undefined ? {} : { powerTasks }),
        ...(backupLocks === undefined ? {} : { backupLocks }),
        ...(dumps === undefined ? {} : { dumps }),
        ...(before.outdated === undefined ? {} : { outdated: before.outdated }),
        ...(silentConfigs === undefined ? {} : { silentConfigs }),
        problems,
      };
    }),
  );
  const { assessments, details } = whatToReadNext(input, observation);
  await Promise.all([
    probeAgain(input, observation, assessments),
    ...old.map(async ({ cluster }) => {
      const view = observation.clusters[cluster];
      const d = deps.get(cluster);
      if (view !== undefined && view.via !== null && d !== undefined)
        await addDetails(view, details.get(cluster) ?? [], d);
    }),
  ]);
}

/**
 * Asks services again that answered, if their node is offline by now. The service may have died with the node, so the answer is
 * too old as a sign of life.
 */
async function probeAgain(
  input: Given,
  observation: Observation,
  assessments: readonly Assessment[],
): Promise<void> {
  const doubtful = assessments.flatMap(({ container, incarnations: { current } }) => {
    const answered = observation.probes[container.name]?.some((p) => p.answered) === true;
    const view = current === null ? undefined : observation.clusters[current.cluster];
    const online = view?.nodes.find((node) => node.name === current?.node)?.online;
    return answered && online === false ? [container] : [];
  });
  if (doubtful.length === 0) return;
  const views = Promise.resolve(Object.values(observation.clusters));
  Object.assign(observation.probes, (await probe(input, doubtful, [], views)).containers);
}
