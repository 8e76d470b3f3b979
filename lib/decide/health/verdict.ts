/** Gives the verdict of one run on one container. Pure. Rule 3: one observer's trouble is never enough. */
import type { Container, Inventory } from '../../model/inventory.ts';
import { isOnlySeenToRun, ONLY_RUNS } from '../../model/only-runs.ts';
import type { Surroundings } from '../../model/outside.ts';
import type { ContainerState } from '../../model/state.ts';
import { formatDuration } from '../../units.ts';
import { disagreement } from '../nodes/disagreement.ts';
import { detailOf, detailOfCopy, guestsAt } from '../../model/lookup.ts';
import { guestThatAnswers } from '../nodes/signs-of-life.ts';
import { standstill } from './standstill.ts';
import { rememberedStop, stoppedByHand } from './stopped-by-hand.ts';
import type { Observation, ProbeResult } from '../../model/observation.ts';
import type { Incarnation, Verdict } from '../../model/decision.ts';
import { graceUntil, type StopInput } from '../nodes/shutdown.ts';
import { canariesSeen, isAskedOutside, lostCanaries, seenWith, type Share } from '../canaries.ts';
import { isSilentAlone, isSilentNode } from '../nodes/silent-cluster.ts';
import { failingByThemselves } from './own-failure.ts';
import { outdatedCopy } from '../../model/outdated.ts';
import { copyName } from '../copies/names.ts';
import { latencySuffix } from '../../model/fragments.ts';
import { INTERNAL } from '../../model/internal.ts';

/** The state of the runner's own network in this run, as far as it concerns one cluster. */
export interface RunHealth {
  /** The canaries that answer, if those are fewer than half: the runner's own network is in doubt. Null: enough answer. */
  readonly lost: Share | null;
  /** The same for checks through the internet. */
  readonly lostOutside: Share | null;
  /** At least one canary counts. */
  readonly hasCanaries: boolean;
  /** Most containers on nodes that are not known to be offline fail together, and nothing shows that it is their own fault. */
  readonly massFailure: boolean;
  /** Containers whose failure is their own, however many fail (own-failure.ts). */
  readonly byThemselves: ReadonlySet<string>;
  readonly onLiveNodes: Share;
  /** Something that still answers although the API of the stand-alone node is silent. */
  readonly answers?: string | null;
}

/** Whether the container's probes say that the service answers, by `require: all|any`. */
export function probesPass(container: Pick<Container, 'require'>, probes: readonly ProbeResult[]): boolean {
  if (probes.length === 0) return false;
  return container.require === 'all' ? probes.every((p) => p.ok) : probes.some((p) => p.ok);
}

/** Whether the container's probes say that the service doesn't answer. A probe that could not ask says neither. */
function probesFail(container: Pick<Container, 'require'>, probes: readonly ProbeResult[]): boolean {
  const said = probes.filter((p) => p.unknown !== true);
  if (said.length === probes.length) return !probesPass(container, probes);
  return container.require === 'all' && said.some((p) => !p.ok);
}

/**
 * Whether a node is known to be offline: a quorate view says so, or the view of the last of two nodes, or it is a
 * stand-alone node that is silent.
 */
export function knownOffline(observation: Observation, cluster: string, node: string): boolean {
  const view = observation.clusters[cluster];
  if (isSilentNode(view) || view?.leftAlone?.other === node) return true;
  if (view === undefined || !view.quorate || view.standalone) return false;
  return view.nodes.find((n) => n.name === node)?.online === false;
}

type Remembered = Surroundings & { readonly containers: Run['records'] };

/**
 * Judges the runner's network for one cluster. `current`: each container's current copy; `state`: the last results of
 * containers that this run does not ask. A cluster that can't be seen at all has trouble of its own, which must not
 * hold up the others, so its canaries and containers are left out. But a healthy cluster must not hide that all of
 * this one fails, so canaries and containers are counted twice, over all seen clusters and over this one alone, and
 * either is enough.
 */
export function runHealth(
  inventory: Inventory,
  observation: Observation,
  current: ReadonlyMap<string, Incarnation | null>,
  cluster: string,
  state: Remembered = { containers: {} },
): RunHealth {
  const seen = seenWith(observation, cluster);
  const run: Run = { observation, current, records: state.containers };
  const byThemselves = ownFailures(inventory, run);
  const failing = [seen, (name: string) => name === cluster].map((counts) =>
    failingOnLiveNodes(inventory, { ...run, byThemselves }, counts),
  );
  const mass = failing.find(({ count, total }) => count >= 2 && count * 2 > total);
  const none = { count: 0, total: 0 };
  return {
    lost: lostCanaries(inventory, observation, cluster, { state }),
    lostOutside: lostCanaries(inventory, observation, cluster, { state, fromOutside: true }),
    hasCanaries: canariesSeen(inventory, observation, cluster, { state }).total > 0,
    massFailure: mass !== undefined,
    byThemselves,
    onLiveNodes: mass ?? failing[0] ?? none,
    answers: signOfLife(inventory, observation, cluster),
  };
}

function signOfLife(inventory: Inventory, observation: Observation, cluster: string): string | null {
  const view = observation.clusters[cluster];
  if (view === undefined || !isSilentNode(view)) return null;
  for (const { name, ip, pingAnswers } of view.nodes) {
    if (pingAnswers === true) return `${ip ?? 'its address'} answers a ping`;
    const guest = guestThatAnswers({ inventory, observation }, view, name);
    if (guest !== null) return `${guest.container} on it answers (${guest.probe})`;
  }
  return null;
}

interface Run {
  readonly observation: Observation;
  readonly current: ReadonlyMap<string, Incarnation | null>;
  readonly records: Readonly<Record<string, Pick<ContainerState, 'firstFailureAt' | 'identity'>>>;
}

function ownFailures({ containers }: Pick<Inventory, 'containers'>, { observation, current, records }: Run) {
  return failingByThemselves(
    Object.values(containers).flatMap((container) => {
      const probes = observation.probes[container.name];
      if (probes === undefined || probesPass(container, probes)) return [];
      const at = current.get(container.name) ?? null;
      const detail = at === null ? undefined : detailOf(observation.clusters[at.cluster], at);
      return [{ container, probes, ips: detail?.ips ?? records[container.name]?.identity?.ips ?? [] }];
    }),
  );
}

function failingOnLiveNodes(
  inventory: Inventory,
  { observation, current, records, byThemselves }: Run & Pick<RunHealth, 'byThemselves'>,
  counts: (cluster: string) => boolean,
): Share {
  let total = 0;
  let count = 0;
  for (const container of Object.values(inventory.containers)) {
    if (container.mode === 'off') continue;
    const at = current.get(container.name) ?? null;
    if (!counts(at?.cluster ?? container.cluster)) continue;
    if (at !== null && knownOffline(observation, at.cluster, at.node)) continue;
    if (at !== null && isSilentAlone(observation.clusters[at.cluster], at.node)) continue;
    // The cluster explains why a stopped container is silent, so that says nothing about the runner's network.
    if (at !== null && isStopped(observation, at)) continue;
    // A virtual machine without room on its disk says nothing about it either.
    if (at !== null && detailOfCopy(observation, at)?.standstill === 'no-room') continue;
    total += 1;
    // If this run asks only some containers, the state has the last results of the others.
    const probes = observation.probes[container.name];
    const failedAt = records[container.name]?.firstFailureAt ?? null;
    // An earlier failure was that of an older copy.
    const isKnownToFail = failedAt !== null && failedAt >= (at?.since ?? 0);
    const fails = probes === undefined ? isKnownToFail : !probesPass(container, probes);
    if (fails && !byThemselves.has(container.name)) count += 1;
  }
  return { count, total };
}

function isStopped(observation: Observation, at: Incarnation): boolean {
  const view = observation.clusters[at.cluster];
  return view !== undefined && guestsAt(view, at.vmid).find((g) => g.node === at.node)?.status === 'stopped';
}

/** The state's part of the input. */
export interface Known {
  readonly record: ContainerState | undefined;
  readonly kept: StopInput['kept'];
}

/** Why the container is down on purpose: somebody stopped it or its node. Null: nobody did. */
function onPurpose(
  container: Container,
  observation: Observation,
  current: Incarnation,
  { record, kept }: Known,
): Verdict | null {
  const { cluster, node } = current;
  const view = observation.clusters[cluster];
  if (view === undefined) return null;
  const remembered = rememberedStop(record, current);
  const lastHealthyAt = record?.lastHealthyAt ?? null;
  const stopped = stoppedByHand(observation, current, remembered, { kept, lastHealthyAt });
  const until = graceUntil({
    container,
    kept,
    view,
    node,
    detail: detailOf(view, current),
    lastHealthyAt,
    now: observation.at,
  });
  if (stopped !== null && (remembered !== null || until === null))
    return { kind: 'stopped-by-hand', reason: stopped };
  if (until === null) return null;
  const grace = formatDuration(container.rebootGraceMs);
  const reason = `${node} was shut down or rebooted on purpose: not counted for ${grace} (rebootGrace)`;
  return { kind: 'stopped-by-hand', reason, until };
}

/** The verdict on one container. `runOf` is asked only if it fails: in a large fleet that look at all containers takes long. */
export function verdictOf(
  container: Container,
  observation: Observation,
  current: Incarnation | null,
  runOf: () => RunHealth,
  known: Known,
): Verdict {
  const probes = observation.probes[container.name];
  if (probes === undefined) return { kind: 'inconclusive', reason: 'it was not probed in this run' };
  // Whatever passes the checks then is an older copy, or one that no config names.
  if (current !== null && outdatedCopy(observation, current) !== undefined)
    return { kind: 'unhealthy', reason: `the cluster's configs lack its current copy, ${copyName(current)}` };
  if (probesPass(container, probes)) return { kind: 'healthy', reason: passReason(container, probes) };
  const run = runOf();
  const still = standstill(observation, current);
  const failed = `${still === null ? '' : `${still}; `}${failReason(container, probes)}`;
  const cluster = current?.cluster ?? container.cluster;
  const view = observation.clusters[cluster];
  // The last of two nodes can't start anything before it has quorum.
  const offline = current !== null && knownOffline(observation, cluster, current.node);
  const seen = view?.via != null && (view.quorate || offline);
  if (view === undefined || !(seen || isSilentNode(view)))
    return doubted(failed, `no node with quorum answers in cluster ${cluster}`);
  const disagree = disagreement(view, current?.node);
  if (disagree !== null) return doubted(failed, disagree);
  const lost = isAskedOutside(container, probes) ? run.lostOutside : run.lost;
  if (lost !== null)
    return doubted(
      failed,
      `only ${lost.count} of ${lost.total} canaries answer: the runner's own network is in doubt`,
    );
  if (current === null)
    return {
      kind: 'inconclusive',
      reason: `${failed}, and vmid ${container.vmid} is not in cluster ${container.cluster}`,
    };
  if (isSilentNode(view)) {
    const doubt = doubtOfSilence(failed, run);
    if (doubt !== null) return doubt;
  }
  const byHand = onPurpose(container, observation, current, known);
  if (byHand !== null) return byHand;
  if (!offline) {
    if (isStopped(observation, current))
      return { kind: 'unhealthy', reason: `it is stopped on ${current.node} (${failed})` };
    if (!probesFail(container, probes))
      return { kind: 'inconclusive', reason: `${failed}: that says nothing of the service` };
    const isFull = detailOfCopy(observation, current)?.standstill === 'no-room';
    if (run.massFailure && !isFull && !run.byThemselves.has(container.name))
      return doubted(
        failed,
        `so do ${run.onLiveNodes.count} of ${run.onLiveNodes.total} services on live nodes: more likely the runner's trouble`,
      );
    return { kind: 'unhealthy', reason: failed };
  }
  if (isSilentNode(view))
    return { kind: 'unhealthy', reason: `stand-alone node ${current.node} is silent; ${failed}` };
  const reason = `node ${current.node} is offline; ${failed}`;
  return { kind: 'unhealthy', reason, [INTERNAL]: { offlineNode: current.node } };
}

function doubted(failed: string, doubt: string): Verdict {
  return { kind: 'inconclusive', reason: `${failed}, but ${doubt}`, [INTERNAL]: { doubt } };
}

/** No other node can say that a stand-alone one is down, so something else has to show that the runner's own network works. */
function doubtOfSilence(failed: string, { hasCanaries, answers }: RunHealth): Verdict | null {
  if (answers != null) return doubted(`${failed}, and the API of its node is silent`, answers);
  return hasCanaries
    ? null
    : doubted(
        `${failed}, and its node is silent`,
        "there is no canary to vouch for the runner's own network",
      );
}

function passReason(container: Container, probes: readonly ProbeResult[]): string {
  if (isOnlySeenToRun(container)) return ONLY_RUNS;
  const slowest = Math.max(...probes.map((p) => p.latencyMs ?? 0));
  const bad = probes.filter((p) => !p.ok).length;
  return `${probes.length - bad} of ${probes.length} probes pass${latencySuffix(Math.round(slowest))}`;
}

function failReason(container: Container, probes: readonly ProbeResult[]): string {
  const bad = probes.filter((p) => !p.ok);
  const first = bad.find((p) => p.unknown !== true) ?? bad[0];
  if (first === undefined) return container.checks.length === 0 ? 'it has no checks' : 'no probe was run';
  const more = bad.length > 1 ? ` (and ${bad.length - 1} more)` : '';
  return `${first.probe}: ${first.reason}${more}`;
}
