/** Reads details beyond the cluster's lists: individual copies, and the backups of unhealthy guests. */

import {
  clustersOf,
  entriesOnCopyVmids,
  isSameVmid,
  viewsOf,
} from '../../decide/copies/clusters-and-vmids.ts';
import { allCopies } from '../../decide/copies/find-copies.ts';
import { homeOf } from '../../decide/copies/home.ts';
import { trackedGuests } from '../../decide/copies/removed-guests.ts';
import { assess } from '../../decide/decide.ts';
import type { Assessment } from '../../decide/decision-input.ts';
import { mayBeBackupLock } from '../../model/cluster/backup-lock.ts';
import { guestsAt, guestsInVmidFamily, listedAt } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, GuestView, Observation } from '../../model/cluster/observation.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import { withReadings } from '../../model/cluster/reading.ts';
import { standbyVmids } from '../../model/copies/standby.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { emptyGuestState } from '../../model/state/empty-state.ts';
import { addTo } from '../../util/lists.ts';
import { HOUR_MS } from '../../util/units.ts';
import { readBackupLocks } from '../backups/backup-locks.ts';
import { withDueBackups } from '../backups/due-backups.ts';
import { readRunningBackups } from '../backups/running-backups.ts';
import type { ObserveInput } from '../input.ts';
import { readFences } from '../nodes/fences.ts';
import { readHardware } from './hardware.ts';
import { readTargetPaths, settingsToLookUp } from './host-paths.ts';
import { readOfflineMacs } from './offline-configs.ts';
import { readReportedAddresses } from './reported-addresses.ts';
import {
  readBootTimes,
  withGuestDetails,
  readNodeFacts,
  readPowerTasks,
  readPrivileges,
  readVersions,
  readVmidRange,
} from './view-details.ts';
import { mapViews, type ViewDeps } from './view.ts';
import { readZfsReservations } from './zfs-reservations.ts';

/** A guest's MACs, addresses and onboot are read again after this time. Backups with a new MAC are unusable meanwhile. */
const IDENTITY_STALE_MS = 600_000;
const VERSIONS_STALE_MS = HOUR_MS;
const STALE_READS_MIN = 10;
const STALE_READS_RUNS = 30;

interface KnownCopy {
  readonly node: string;
  readonly vmid: number;
  readonly readAt: number;
}

interface DetailPlan {
  /** The assessments that this plan is based on. They do not include the planned reads. */
  readonly assessments: readonly Assessment[];
  /** Guests whose backups are needed, because they have been unhealthy long enough or are in `focus`. */
  readonly due: readonly ProtectedGuest[];
  /** The possible target nodes of these guests: their listed nodes and their home nodes. */
  readonly targets: readonly Target[];
  /** By cluster: guests whose details are to be read from their own nodes. */
  readonly details: ReadonlyMap<string, readonly { node: string; vmid: number }[]>;
  /** By cluster: nodes with copies of guests that are not healthy or are in `focus`. */
  readonly troubled: ReadonlyMap<string, ReadonlySet<string>>;
  /** By cluster: nodes whose current copies are failing. */
  readonly failing: ReadonlyMap<string, ReadonlySet<string>>;
  /** By cluster: nodes that the guests in `due` may be moved away from. */
  readonly moving: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Chooses what to read for guests that are not healthy or have more than one copy. */
export function planDetailReads(input: ObserveInput, observation: Observation): DetailPlan {
  const { inventory, state, runtime, focus, suspects = [] } = input;
  const due: ProtectedGuest[] = [];
  const targets: Target[] = [];
  const now = runtime.clock.now();
  const details = new Map<string, { node: string; vmid: number }[]>();
  const stale = new Map<string, KnownCopy[]>();
  const moved = new Map<string, KnownCopy[]>();
  const troubled = new Map<string, Set<string>>();
  for (const { cluster, node } of suspects)
    troubled.set(cluster, (troubled.get(cluster) ?? new Set()).add(node));
  const failing = new Map<string, Set<string>>();
  const moving = new Map<string, Set<string>>();
  // For guests outside the focus, only the check results are needed.
  const wanted = Object.entries(inventory.guests).filter(([name]) => focus?.has(name) ?? true);
  const assessments = assess({ ...inventory, guests: Object.fromEntries(wanted) }, observation, state);
  const isFocused = focus !== undefined;
  for (const { guest, verdict, copies } of assessments) {
    if (observation.probes[guest.name] === undefined) continue;
    const record = state.containers[guest.name] ?? emptyGuestState();
    const trouble = verdict.kind !== 'healthy' || isFocused;
    const all = allCopies(copies);
    const { current } = copies;
    if (verdict.kind !== 'healthy' && current !== null)
      failing.set(current.cluster, (failing.get(current.cluster) ?? new Set()).add(current.node));
    const { identity } = record;
    const unknown =
      identity === null ||
      identity.vmid !== current?.vmid ||
      copies.unsettled !== undefined ||
      (guest.failover.restoreVia !== 'api' && record.rootSettings === undefined) ||
      // The guest's onboot must be known as it was right before its node failed.
      guest.failover.autostart === 'proxwarden' ||
      record.onbootBefore !== undefined ||
      // No list shows the other instance's claim.
      inventory.mutual !== undefined;
    if (!unknown && current !== null) {
      const known = { ...current, readAt: identity.readAt };
      if (now - known.readAt > IDENTITY_STALE_MS) addTo(stale, current.cluster, known);
      else if (current.epoch > 0 && !trouble && all.length === 1 && isSameVmid(current, guest))
        addTo(moved, current.cluster, known);
    }
    // Tags don't matter: a copy that has lost its tag is still a copy.
    for (const view of viewsOf(guest, observation, record))
      for (const ref of entriesOnCopyVmids(guest, view.cluster, view, {
        at: guestsAt,
        like: guestsInVmidFamily,
      }))
        addTo(details, view.cluster, ref);
    // Another guest on the original's vmid may be replaced by a restore at any time.
    const homeView = observation.clusters[guest.cluster];
    if (homeView !== undefined && !all.some((copy) => isSameVmid(copy, guest)))
      for (const ref of guestsAt(homeView, guest.vmid)) addTo(details, guest.cluster, ref);
    for (const copy of all) {
      const ref = listedAt(observation.clusters[copy.cluster], copy);
      if (
        trouble ||
        unknown ||
        mayBeBackupLock(ref?.lock) ||
        ref?.status === 'stopped' ||
        copy !== current ||
        all.length > 1
      )
        addTo(details, copy.cluster, copy);
      if (trouble || all.length > 1)
        troubled.set(copy.cluster, (troubled.get(copy.cluster) ?? new Set()).add(copy.node));
    }
    // An interrupted backup leaves a lock and, for a virtual machine, a QEMU process without a running guest OS.
    for (const [cluster, ref] of standbyCandidates(guest, observation)) {
      const isUnexpected = ref.lock === 'backup' || (ref.type === 'qemu' && ref.status === 'running');
      if (isUnexpected && all.every((copy) => copy.cluster !== cluster || copy.vmid !== ref.vmid))
        addTo(details, cluster, ref);
    }
    // Clusters that may contain a later copy need reads as fresh as those of the guest's own cluster.
    if (trouble)
      for (const name of clustersOf(guest, record)) troubled.set(name, troubled.get(name) ?? new Set());
    const isOutdated = outdatedCopy(observation, current) !== undefined;
    if (trouble && (isFocused || isOutdated || record.failures + 1 >= guest.failureThreshold)) {
      due.push(guest);
      if (current !== null)
        moving.set(current.cluster, (moving.get(current.cluster) ?? new Set()).add(current.node));
      const home = homeOf(guest, copies, observation);
      // The source's bridges show which of the targets' bridges need a port.
      targets.push(...guest.nodes, ...(current === null ? [] : [current]), ...(home === null ? [] : [home]));
      if (input.backups !== false)
        for (const standby of standbyCandidates(guest, observation)) addTo(details, ...standby);
    }
  }
  for (const { copies } of trackedGuests(inventory, observation, state))
    for (const copy of [copies.current, ...copies.superseded])
      if (copy !== null) addTo(details, copy.cluster, copy);
  for (const [cluster, list] of stale)
    for (const entry of nextInTurn(list, STALE_READS_MIN)) addTo(details, cluster, entry);
  // No list shows that a copy's notes were edited. A sole copy on the guest's own vmid is read in turn.
  for (const [cluster, list] of moved) {
    const readable = list.filter(({ node }) => apiResponds(observation.clusters[cluster], node));
    for (const entry of nextInTurn(readable, STALE_READS_MIN)) addTo(details, cluster, entry);
  }
  return { assessments, due, targets, details, troubled, failing, moving };
}

/** Guests that may be standbys of this guest, each with its cluster. */
function standbyCandidates(
  { vmid, standby }: ProtectedGuest,
  { clusters }: Observation,
): [cluster: string, guest: GuestView][] {
  const view = standby === undefined ? undefined : clusters[standby.target.cluster];
  if (view === undefined) return [];
  return standbyVmids(vmid).flatMap((id) =>
    guestsAt(view, id).map((guest): [string, GuestView] => [view.cluster, guest]),
  );
}

/**
 * The copies that one run reads again: those read longest ago, and more than `atLeast` only in a large cluster. This way
 * no run has to read a thousand just because they were first read together.
 */
function nextInTurn(copies: readonly KnownCopy[], atLeast: number): KnownCopy[] {
  const count = Math.max(atLeast, Math.ceil(copies.length / STALE_READS_RUNS));
  return copies.toSorted((a, b) => a.readAt - b.readAt).slice(0, count);
}

/** The second round of reads. */
export async function withDetails(
  input: ObserveInput,
  polled: Observation,
  deps: ReadonlyMap<string, ViewDeps>,
): Promise<Observation> {
  const { state } = input;
  const plan = planDetailReads(input, polled);
  const { due, targets } = plan;
  const observation = await mapViews(polled, deps, (view, d) => withPlannedReads(view, plan, input, d));
  // Guests that turn out to be stopped manually, or inconclusive, need no backups, but reading them does no harm.
  if (input.backups === false || due.length === 0) return observation;
  const assessments = plan.assessments.filter(({ guest }) => due.includes(guest));
  const addressed = await mapViews(observation, deps, async (view, d) =>
    withReadings(
      view,
      await readReportedAddresses(observation, assessments, d),
      await readOfflineMacs(view, due, { observation, state }, d),
    ),
  );
  const listed = await withDueBackups(input, addressed, due);
  const settings = assessments.flatMap((assessment) => settingsToLookUp(assessment, listed, state));
  return mapViews(listed, deps, async (view, d) => {
    if (view.via === null) return view;
    // The config of a virtual machine on an unresponsive node is known only from its backup.
    const archived = listed.backups.flatMap((backup) =>
      backup.cluster === view.cluster ? (backup.archived ?? []) : [],
    );
    const configs = [...view.details, ...archived].map(({ config }) => config);
    const readings = await Promise.all([
      readHardware(view, nodesOf(targets, view.cluster), configs, d),
      readZfsReservations(view, configs, d),
      readTargetPaths(view, nodesOf(targets, view.cluster), settings, d),
    ]);
    return withReadings(view, ...readings);
  });
}

async function withPlannedReads(
  view: ClusterView,
  plan: DetailPlan,
  { state, backups }: ObserveInput,
  deps: ViewDeps,
): Promise<ClusterView> {
  const { name, pair } = deps.cluster;
  const unresponsive = unresponsiveNodesOf(view, plan.troubled);
  if (view.via === null) return { ...view, fences: await readFences(view, unresponsive, state, deps) };
  const isDue = plan.due.some((guest) => clustersOf(guest, state.containers[guest.name]).includes(name));
  // The version determines how an autostart block is set. If one may be needed now, read the version now.
  const versions = readVersions(view, state.nodeVersions, deps, { staleMs: isDue ? 0 : VERSIONS_STALE_MS });
  const [detailed, fences, ...readings] = await Promise.all([
    withPlannedGuests(view, plan, deps),
    readFences(view, unresponsive, state, deps),
    // Once a node of a pair is down, there is no way to find out that it was shut down deliberately.
    readPowerTasks(view, new Set(pair === undefined ? plan.failing.get(name) : [pair.node]), deps),
    versions,
    readBootTimes(view, deps),
    ...(backups === false ? [] : [readRunningBackups(view, new Set(plan.moving.get(name)), deps)]),
    ...(isDue
      ? [
          readPrivileges(view, versions, deps),
          readVmidRange(view, versions, deps),
          readNodeFacts(view, nodesOf(plan.targets, name), deps),
        ]
      : []),
  ]);
  return withReadings(detailed, { fences }, ...readings);
}

/** The view with the details and the backup locks of the guests that the plan names. */
export async function withPlannedGuests(
  view: ClusterView,
  { details }: DetailPlan,
  deps: ViewDeps,
): Promise<ClusterView> {
  const detailed = await withGuestDetails(view, details.get(view.cluster) ?? [], deps);
  return withReadings(detailed, await readBackupLocks(detailed, deps));
}

export function unresponsiveNodesOf(view: ClusterView, troubled: DetailPlan['troubled']): string[] {
  if (view.remembered !== undefined && troubled.has(view.cluster)) return view.nodes.map((n) => n.name);
  if (view.via === null) return [];
  return [...(troubled.get(view.cluster) ?? [])].filter((node) => !apiResponds(view, node));
}

function nodesOf(targets: readonly Target[], cluster: string): Set<string> {
  return new Set(targets.flatMap((target) => (target.cluster === cluster ? [target.node] : [])));
}
