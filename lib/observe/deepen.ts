/** Reads more than the lists: single copies, and the backups of containers in trouble. */
import { apiAnswers } from '../model/alive.ts';
import { guestsAt, guestsLike } from '../model/lookup.ts';
import { assess } from '../decide/decide.ts';
import type { Assessment } from '../decide/case.ts';
import { followedOf } from '../decide/copies/left-inventory.ts';
import type { ClusterView, GuestView, Observation } from '../model/observation.ts';
import type { Container, Target } from '../model/inventory.ts';
import { standbyVmids } from '../model/standby.ts';
import { emptyContainerState } from '../model/state.ts';
import { clustersOf, onCopyVmids, viewsOf } from '../decide/copies/clusters-and-vmids.ts';
import { homeOf } from '../decide/copies/home.ts';
import { stillRests, stillRuns } from '../decide/copies/resting.ts';
import { readBackups } from './due-backups.ts';
import { mayBeBackupLock } from '../model/backup-lock.ts';
import { addBackupLocks } from './backup-locks.ts';
import { addZfsReservations } from './zfs-reservations.ts';
import { addDumps } from './dumps.ts';
import { addFences } from './fences.ts';
import {
  addBoots,
  addDetails,
  addHardware,
  addNodeFacts,
  addPowerTasks,
  addRights,
  addVersions,
} from './additions.ts';
import { addSilentConfigs } from './silent-configs.ts';
import type { ViewDeps } from './view.ts';
import type { ObserveInput } from './input.ts';
import { addTo } from '../lists.ts';
import { allCopies } from '../decide/copies/incarnations.ts';
import { outdatedCopy } from '../model/outdated.ts';

/** A container's MACs, addresses and onboot, and the nodes' versions, are read again after this time. */
const IDENTITY_STALE_MS = 3_600_000;
const STALE_READS_MIN = 10;
const STALE_READS_RUNS = 30;

interface Wanted {
  /** The assessments behind this choice. The next read changes the observation, and outdates them. */
  readonly assessments: readonly Assessment[];
  /** Containers that have been in trouble for so long, or are looked at so closely, that their backups are needed. */
  readonly due: readonly Container[];
  /** The nodes that these containers may go to: those of their lists, and their homes. */
  readonly targets: readonly Target[];
  /** By cluster: guests whose own nodes are to be asked about them. */
  readonly details: ReadonlyMap<string, readonly { node: string; vmid: number }[]>;
  /** By cluster: nodes of copies of containers in trouble. */
  readonly troubled: ReadonlyMap<string, ReadonlySet<string>>;
  /** By cluster: nodes of current copies that fail. */
  readonly failing: ReadonlyMap<string, ReadonlySet<string>>;
  /** By cluster: nodes that the containers of `due` may be moved away from. */
  readonly moving: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Chooses what to read for containers that are in trouble or have more than one copy. */
export function whatToReadNext(input: ObserveInput, observation: Observation): Wanted {
  const { inventory, state, runtime, focus, suspects = [] } = input;
  const due: Container[] = [];
  const targets: Target[] = [];
  const now = runtime.clock.now();
  const details = new Map<string, { node: string; vmid: number }[]>();
  const stale = new Map<string, { node: string; vmid: number; readAt: number }[]>();
  const troubled = new Map<string, Set<string>>();
  for (const { cluster, node } of suspects)
    troubled.set(cluster, (troubled.get(cluster) ?? new Set()).add(node));
  const failing = new Map<string, Set<string>>();
  const moving = new Map<string, Set<string>>();
  const assessments = assess(inventory, observation, state);
  for (const { container, verdict, incarnations } of assessments) {
    if (observation.probes[container.name] === undefined) continue;
    const record = state.containers[container.name] ?? emptyContainerState();
    const close = focus?.has(container.name) ?? false;
    // For neighbours, only the probes are needed.
    if (focus !== undefined && !close) continue;
    const trouble = verdict.kind !== 'healthy' || close;
    const all = allCopies(incarnations);
    const { current } = incarnations;
    if (verdict.kind !== 'healthy' && current !== null)
      failing.set(current.cluster, (failing.get(current.cluster) ?? new Set()).add(current.node));
    const { identity } = record;
    const unknown =
      identity === null ||
      identity.vmid !== current?.vmid ||
      // The container's onboot has to be known as it was right before its node died.
      container.failover.autostart === 'proxwarden';
    if (!unknown && current !== null && now - identity.readAt > IDENTITY_STALE_MS)
      addTo(stale, current.cluster, { ...current, readAt: identity.readAt });
    const spare = input.spareResting === true && !trouble;
    const isKnown = (cluster: string, guest: GuestView): boolean => {
      const view = observation.clusters[cluster];
      if (!spare || view === undefined) return false;
      const key = `${cluster}/${guest.node}/${guest.vmid}`;
      const [rests, runs] = [record.resting[key], record.running[key]];
      return (
        (rests !== undefined && stillRests(rests, guest, view, now)) ||
        (runs !== undefined && stillRuns(runs, guest, view, now))
      );
    };
    // Tags don't matter: a copy that has lost its tag is still a copy.
    for (const view of viewsOf(container, observation, record))
      for (const guest of onCopyVmids(container, view.cluster, view, { at: guestsAt, like: guestsLike }))
        if (!isKnown(view.cluster, guest)) addTo(details, view.cluster, guest);
    for (const one of all) {
      const there = observation.clusters[one.cluster];
      const guest = there && guestsAt(there, one.vmid).find((g) => g.node === one.node);
      if (
        trouble ||
        unknown ||
        mayBeBackupLock(guest?.lock) ||
        (one !== current && (guest === undefined || !isKnown(one.cluster, guest)))
      )
        addTo(details, one.cluster, one);
      if (trouble || all.length > 1)
        troubled.set(one.cluster, (troubled.get(one.cluster) ?? new Set()).add(one.node));
    }
    // A backup that was cut short leaves a lock, and of a virtual machine a QEMU without a guest.
    for (const [cluster, guest] of maybeStandbys(container, observation)) {
      const isOdd = guest.lock === 'backup' || (guest.type === 'qemu' && guest.status === 'running');
      if (isOdd && all.every((one) => one.cluster !== cluster || one.vmid !== guest.vmid))
        addTo(details, cluster, guest);
    }
    // Clusters that may hold a later copy need reads as fresh as those of the container's own cluster.
    if (trouble)
      for (const name of clustersOf(container, record)) troubled.set(name, troubled.get(name) ?? new Set());
    const isOutdated = outdatedCopy(observation, current) !== undefined;
    if (trouble && (close || isOutdated || record.failures + 1 >= container.failureThreshold)) {
      due.push(container);
      if (current !== null)
        moving.set(current.cluster, (moving.get(current.cluster) ?? new Set()).add(current.node));
      const home = homeOf(container, incarnations, observation);
      targets.push(...container.nodes, ...(home === null ? [] : [home]));
      if (input.backups !== false)
        for (const one of maybeStandbys(container, observation)) addTo(details, ...one);
    }
  }
  for (const { incarnations } of followedOf(inventory, observation, state))
    for (const one of [incarnations.current, ...incarnations.superseded])
      if (one !== null) addTo(details, one.cluster, one);
  for (const [cluster, list] of stale)
    for (const one of list.toSorted((a, b) => a.readAt - b.readAt).slice(0, staleReads(list.length)))
      addTo(details, cluster, one);
  return { assessments, due, targets, details, troubled, failing, moving };
}

/** Guests that may be its standbys, each with its cluster. */
function maybeStandbys(
  { vmid, standby }: Container,
  { clusters }: Observation,
): [cluster: string, guest: GuestView][] {
  const view = standby === undefined ? undefined : clusters[standby.target.cluster];
  if (view === undefined) return [];
  return standbyVmids(vmid).flatMap((one) =>
    guestsAt(view, one).map((guest): [string, GuestView] => [view.cluster, guest]),
  );
}

/**
 * How many of the old identities are read again in one run: all of them in a small cluster, only a part in a large one. So no
 * run has to read a thousand just because they were first read together.
 */
function staleReads(count: number): number {
  return Math.max(STALE_READS_MIN, Math.ceil(count / STALE_READS_RUNS));
}

/** The second round of reads. */
export async function deepen(
  input: ObserveInput,
  observation: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<void> {
  const { due, targets, details, troubled, failing, moving } = whatToReadNext(input, observation);
  await Promise.all(
    [...deps].map(async ([name, d]) => {
      const view = observation.clusters[name];
      if (view === undefined) return;
      if (view.via === null) {
        await addFences(view, silentOf(view, troubled), input.state, d);
        return;
      }
      await Promise.all([
        addDetails(view, details.get(name) ?? [], d).then(() => addBackupLocks(view, d)),
        addFences(view, silentOf(view, troubled), input.state, d),
        addPowerTasks(view, failing.get(name) ?? new Set(), d),
        ...(input.backups === false ? [] : [addDumps(view, moving.get(name) ?? new Set(), d)]),
        // The version decides how a guard is made. If one may be needed now, the version is read now.
        addVersions(view, input.state.nodeVersions, d, {
          staleMs: due.some((c) => clustersOf(c, input.state.containers[c.name]).includes(name))
            ? 0
            : IDENTITY_STALE_MS,
        }),
        ...(d.cluster.lowerVotes === undefined || !view.quorate ? [] : [addBoots(view, d)]),
        ...(due.some((c) => clustersOf(c, input.state.containers[c.name]).includes(name))
          ? [addRights(view, d), addNodeFacts(view, nodesOf(targets, name), d)]
          : []),
      ]);
    }),
  );
  // Containers that turn out to be stopped by hand, or inconclusive, need no backups, but reading them does no harm.
  if (input.backups === false) return;
  await addSilentConfigs(input, observation, due, deps);
  observation.backups = await readBackups(input, observation, due);
  await Promise.all(
    [...deps].map(async ([name, d]) => {
      const view = observation.clusters[name];
      if (view === undefined || view.via === null || due.length === 0) return;
      // The config of a virtual machine on a silent node is known only from its backup.
      const archived = observation.backups.flatMap((one) =>
        one.cluster === name ? (one.archived ?? []) : [],
      );
      const configs = [...view.details, ...archived].map(({ config }) => config);
      await Promise.all([
        addHardware(view, nodesOf(targets, name), configs, d),
        addZfsReservations(view, configs, d),
      ]);
    }),
  );
}

export function silentOf(view: ClusterView, troubled: Wanted['troubled']): string[] {
  if (view.remembered !== undefined && troubled.has(view.cluster)) return view.nodes.map((n) => n.name);
  if (view.via === null) return [];
  return [...(troubled.get(view.cluster) ?? [])].filter((node) => !apiAnswers(view, node));
}

function nodesOf(targets: readonly Target[], cluster: string): Set<string> {
  return new Set(targets.flatMap((target) => (target.cluster === cluster ? [target.node] : [])));
}
