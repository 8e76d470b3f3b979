/** Chooses which details a poll reads beyond the clusters' lists. */

import {
  clustersOf,
  entriesOnCopyVmids,
  isSameVmid,
  viewsOf,
} from '../../decide/copies/clusters-and-vmids.ts';
import { allCopies } from '../../decide/copies/find-copies.ts';
import { homeOf } from '../../decide/copies/home.ts';
import { silentOldNodes } from '../../decide/copies/migrated.ts';
import { trackedGuests } from '../../decide/copies/removed-guests.ts';
import { assess } from '../../decide/decide.ts';
import type { Assessment } from '../../decide/decision-input.ts';
import { isListedRunning } from '../../decide/standby/in-the-way.ts';
import { mayBeBackupLock } from '../../model/cluster/backup-lock.ts';
import { guestsAt, guestsInVmidFamily, listedAt } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { GuestView, Observation } from '../../model/cluster/observation.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import { standbyVmids } from '../../model/copies/standby.ts';
import type { Inventory, ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { emptyGuestState } from '../../model/state/empty-state.ts';
import type { GuestState } from '../../model/state/state.ts';
import { addTo } from '../../util/lists.ts';
import type { ObserveInput } from '../input.ts';

/** A guest's MACs, addresses and onboot are read again after this time. Backups with a new MAC are unusable meanwhile. */
const IDENTITY_STALE_MS = 600_000;
const STALE_READS_MIN = 10;
const STALE_READS_RUNS = 30;

interface KnownCopy {
  readonly node: string;
  readonly vmid: number;
  readonly readAt: number;
}

export interface DetailPlan {
  /** The assessments that this plan is based on. They do not include the planned reads. */
  readonly assessments: readonly Assessment[];
  /** Guests whose backups are needed, because they have been unhealthy long enough or are in `focus`. */
  readonly due: readonly ProtectedGuest[];
  /** The possible target nodes of these guests: their listed nodes and their home nodes. */
  readonly targets: readonly Target[];
  /** By cluster: guests whose details are to be read from their own nodes. */
  readonly details: ReadonlyMap<string, readonly DetailRead[1][]>;
  /** By cluster: nodes with copies of guests that are not healthy or are in `focus`. */
  readonly troubled: ReadonlyMap<string, ReadonlySet<string>>;
  /** By cluster: nodes whose current copies are failing. */
  readonly failing: ReadonlyMap<string, ReadonlySet<string>>;
  /** By cluster: nodes that the guests in `due` may be moved away from. */
  readonly moving: ReadonlyMap<string, ReadonlySet<string>>;
}

/** A guest that this poll has checked. */
interface PolledGuest extends Assessment {
  readonly record: GuestState;
  /** It is not healthy, or is in `focus`. */
  readonly isTroubled: boolean;
  /** It may be failed over in this run. */
  readonly isDue: boolean;
}

type DetailRead = [cluster: string, guest: { node: string; vmid: number; isFailing?: boolean }];

/** Chooses what to read for guests that are not healthy or have more than one copy. */
export function planDetailReads(input: ObserveInput, observation: Observation): DetailPlan {
  const { inventory, state, focus } = input;
  // For guests outside the focus, only the check results are needed.
  const wanted = Object.entries(inventory.guests).filter(([name]) => focus?.has(name) ?? true);
  const assessments = assess({ ...inventory, guests: Object.fromEntries(wanted) }, observation, state);
  const polled = assessments
    .filter(({ guest }) => observation.probes[guest.name] !== undefined)
    .map((assessment) => polledGuest(assessment, input, observation));
  const due = polled.filter(({ isDue }) => isDue);
  const reads = [
    ...polled.flatMap((each) => [
      ...possibleCopies(each, observation),
      ...copiesInDoubt(each, inventory, observation),
      ...standbysAfterInterruptedBackup(each, observation),
      ...(each.isDue && input.backups !== false ? standbyCandidates(each.guest, observation) : []),
    ]),
    ...standbysOnTargets(due, input, observation),
    ...copiesOfRemovedGuests(input, observation),
    ...routineReads(polled, input, observation),
    // Of several entries for one guest, the last applies.
    ...polled.flatMap((each) => failingRunningCopy(each, observation)),
  ];
  const details = new Map<string, DetailRead[1][]>();
  for (const [cluster, guest] of reads) addTo(details, cluster, guest);
  return {
    assessments,
    due: due.map(({ guest }) => guest),
    // The source's bridges show which of the targets' bridges need a port.
    targets: (input.placement === false ? [] : due).flatMap(({ guest, copies }) =>
      [...guest.nodes, copies.current, homeOf(guest, copies, observation)].filter((node) => node !== null),
    ),
    details,
    troubled: troubledNodes(polled, input, observation),
    failing: currentNodes(polled.filter(({ verdict }) => verdict.kind !== 'healthy')),
    moving: currentNodes(due),
  };
}

function polledGuest(
  assessment: Assessment,
  { state, focus }: ObserveInput,
  observation: Observation,
): PolledGuest {
  const { guest, verdict, copies } = assessment;
  const record = state.containers[guest.name] ?? emptyGuestState();
  const isFocused = focus !== undefined;
  const isTroubled = verdict.kind !== 'healthy' || isFocused;
  const isOutdated = outdatedCopy(observation, copies.current) !== undefined;
  const isDue = isTroubled && (isFocused || isOutdated || record.failures + 1 >= guest.failureThreshold);
  return { ...assessment, record, isTroubled, isDue };
}

/** The guests on the vmids that a copy could have. Tags don't matter: a copy that has lost its tag is still a copy. */
function possibleCopies({ guest, copies, record }: PolledGuest, observation: Observation): DetailRead[] {
  const lookup = { at: guestsAt, like: guestsInVmidFamily };
  const reads = viewsOf(guest, observation, record).flatMap((view) =>
    entriesOnCopyVmids(guest, view.cluster, view, lookup).map((entry): DetailRead => [view.cluster, entry]),
  );
  // Another guest on the original's vmid may be replaced by a restore at any time.
  const homeView = observation.clusters[guest.cluster];
  if (homeView !== undefined && !allCopies(copies).some((copy) => isSameVmid(copy, guest)))
    for (const entry of guestsAt(homeView, guest.vmid)) reads.push([guest.cluster, entry]);
  return reads;
}

/** The known copies about which the cluster's list and the state do not show enough. */
function copiesInDoubt(polled: PolledGuest, inventory: Inventory, { clusters }: Observation): DetailRead[] {
  const copies = allCopies(polled.copies);
  const readsAll = polled.isTroubled || copies.length > 1 || needsFreshConfig(polled, inventory);
  return copies
    .filter((copy) => {
      if (readsAll || copy !== polled.copies.current) return true;
      const entry = listedAt(clusters[copy.cluster], copy);
      return mayBeBackupLock(entry?.lock) || entry?.status === 'stopped';
    })
    .map((copy) => [copy.cluster, copy]);
}

/** An operator may be shutting it down. */
function failingRunningCopy(
  { guest, verdict, copies: { current } }: PolledGuest,
  { clusters, probes }: Observation,
): DetailRead[] {
  if (current === null || verdict.kind === 'healthy') return [];
  const isRunning = listedAt(clusters[current.cluster], current)?.status !== 'stopped';
  const isFailing = probes[guest.name]?.some(({ ok }) => !ok) === true;
  return isRunning && isFailing ? [[current.cluster, { ...current, isFailing }]] : [];
}

/** Whether the state's cache of the guest's config is missing, or cannot be relied on even for one run. */
function needsFreshConfig({ guest, copies, record }: PolledGuest, inventory: Inventory): boolean {
  return (
    record.identity === null ||
    record.identity.vmid !== copies.current?.vmid ||
    copies.unsettled !== undefined ||
    (guest.failover.restoreVia !== 'api' && record.rootSettings === undefined) ||
    // The guest's onboot must be known as it was right before its node failed.
    guest.failover.autostart === 'proxwarden' ||
    record.onbootBefore !== undefined ||
    // No list shows the other instance's claim.
    inventory.mutual !== undefined
  );
}

/** An interrupted backup leaves a lock and, for a virtual machine, a QEMU process without a running guest OS. */
function standbysAfterInterruptedBackup(
  { guest, copies }: PolledGuest,
  observation: Observation,
): DetailRead[] {
  return standbyCandidates(guest, observation).filter(
    ([cluster, { lock, type, status, vmid }]) =>
      (lock === 'backup' || (type === 'qemu' && status === 'running')) &&
      allCopies(copies).every((copy) => copy.cluster !== cluster || copy.vmid !== vmid),
  );
}

/** The standbys of running guests may take the space that a failed node's guests need. */
function standbysOnTargets(
  due: readonly PolledGuest[],
  { inventory, state, backups }: ObserveInput,
  observation: Observation,
): DetailRead[] {
  const stranded = due.filter(
    ({ copies: { current } }) =>
      current !== null && !apiResponds(observation.clusters[current.cluster], current.node),
  );
  if (backups === false || stranded.length === 0) return [];
  const targets = new Set(stranded.flatMap(({ guest }) => guest.nodes.map(nodeKey)));
  return Object.values(inventory.guests)
    .filter(
      ({ name, standby }) => standby !== undefined && isListedRunning(observation, state.containers[name]),
    )
    .flatMap((guest) => standbyCandidates(guest, observation))
    .filter(([cluster, { node, status }]) => status !== 'running' && targets.has(nodeKey({ cluster, node })));
}

function copiesOfRemovedGuests({ inventory, state }: ObserveInput, observation: Observation): DetailRead[] {
  return trackedGuests(inventory, observation, state)
    .flatMap(({ copies }) => [copies.current, ...copies.superseded])
    .filter((copy) => copy !== null)
    .map((copy) => [copy.cluster, copy]);
}

/** The copies whose turn it is to have their cached config read again. */
function routineReads(
  polled: readonly PolledGuest[],
  { inventory, runtime }: ObserveInput,
  { clusters }: Observation,
): DetailRead[] {
  const now = runtime.clock.now();
  const stale = new Map<string, KnownCopy[]>();
  const onOwnVmid = new Map<string, KnownCopy[]>();
  for (const each of polled) {
    const { guest, copies, record, isTroubled } = each;
    if (copies.current === null || record.identity === null || needsFreshConfig(each, inventory)) continue;
    const copy = { ...copies.current, readAt: record.identity.readAt };
    // No list shows that a copy's notes were edited, so a sole copy on the guest's own vmid is read before it is stale.
    const isSoleCopy = copy.epoch > 0 && allCopies(copies).length === 1 && isSameVmid(copy, guest);
    if (now - copy.readAt > IDENTITY_STALE_MS) addTo(stale, copy.cluster, copy);
    else if (isSoleCopy && !isTroubled && apiResponds(clusters[copy.cluster], copy.node))
      addTo(onOwnVmid, copy.cluster, copy);
  }
  return [...stale, ...onOwnVmid].flatMap(([cluster, copies]) =>
    nextInRotation(copies, STALE_READS_MIN).map((copy): DetailRead => [cluster, copy]),
  );
}

function troubledNodes(
  polled: readonly PolledGuest[],
  { suspects = [] }: ObserveInput,
  observation: Observation,
): DetailPlan['troubled'] {
  const nodes = new Map<string, Set<string>>();
  for (const suspect of suspects) addNode(nodes, suspect);
  for (const { guest, copies, record, isTroubled } of polled) {
    const all = allCopies(copies);
    if (isTroubled || all.length > 1) for (const copy of all) addNode(nodes, copy);
    for (const old of silentOldNodes(guest, observation)) addNode(nodes, old);
    // Clusters that may contain a later copy need reads as fresh as those of the guest's own cluster.
    if (isTroubled)
      for (const name of clustersOf(guest, record)) nodes.set(name, nodes.get(name) ?? new Set());
  }
  return nodes;
}

/** By cluster: the nodes of these guests' current copies. */
function currentNodes(guests: readonly Assessment[]): Map<string, Set<string>> {
  const nodes = new Map<string, Set<string>>();
  for (const { copies } of guests) if (copies.current !== null) addNode(nodes, copies.current);
  return nodes;
}

function addNode(nodes: Map<string, Set<string>>, { cluster, node }: Target): void {
  nodes.set(cluster, (nodes.get(cluster) ?? new Set()).add(node));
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
function nextInRotation(copies: readonly KnownCopy[], atLeast: number): KnownCopy[] {
  const count = Math.max(atLeast, Math.ceil(copies.length / STALE_READS_RUNS));
  return copies.toSorted((a, b) => a.readAt - b.readAt).slice(0, count);
}
