/** Finds a guest's copies in the cluster views. Every run repeats this from scratch. Pure. */
import { attemptsOf, type AbandonedCopy, type Attempts } from '../../model/copies/abandoned-copy.ts';
import { storedKind } from '../../model/cluster/guest-kind.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { detailOfCopy, guestsAt } from '../../model/cluster/guest-lookup.ts';
import { guestOnOwnVmid } from './kind-change.ts';
import { lineageClaims, macsOfCopies } from './trusted-lineage.ts';
import { migratedCopies, locateKnownCopy } from './migrated.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { Lineage } from '../../model/copies/lineage.ts';
import { isVolid } from '../../model/cluster/volid.ts';
import { isSameLocation, viewsOf } from './clusters-and-vmids.ts';
import { identifyOwnVmidOccupant } from './own-vmid.ts';
import { copyKey, copyName, parseCopyKey } from './names.ts';
import {
  driftProblems,
  unreadableConfigProblems,
  missingLineageProblems,
  sameVmidProblems,
} from './problems.ts';
import { outdatedAt } from '../../model/cluster/outdated-view.ts';

export interface Copies {
  /** The copy with the highest epoch whose start was requested; null: neither the original nor a copy is visible. */
  readonly current: Copy | null;
  /** Copies with lower epochs. They must stay stopped. */
  readonly superseded: readonly Copy[];
  /**
   * Restored copies that have not been started yet, with epochs above the current one. They belong to an operation in
   * progress or to an interrupted one.
   */
  readonly pending: readonly Copy[];
  /** Copies that were fully restored but abandoned before their start (reusable.ts). They block no other start. */
  readonly kept: readonly Copy[];
  /** Why these findings can't be trusted: two copies with one epoch, or a known copy that can't be read. */
  readonly problems: readonly string[];
  /** Those of `problems` that only lack a response: a guest that may be a later copy can't be read. */
  readonly unread: readonly string[];
}

/** All copies: the current one first, pending ones last. */
export function allCopies({
  current,
  superseded,
  pending,
}: Pick<Copies, 'current' | 'superseded' | 'pending'>): Copy[] {
  return [...(current === null ? [] : [current]), ...superseded, ...pending];
}

/** Whether a copy's lineage line shows that the copy took over from `old`. */
export function tookOverFrom(
  { cluster, supersedes, epoch }: Lineage,
  old: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type' | 'epoch'>,
): boolean {
  const before = parseCopyKey(supersedes);
  return (
    before !== null &&
    before.epoch === old.epoch &&
    epoch > old.epoch &&
    isSameLocation({ ...before, cluster: before.cluster ?? cluster }, old)
  );
}

/**
 * Finds all copies of `guest` by their lineage lines and by the inventory's vmid. The current copy recorded in the
 * state is used only while its node is down and its config cannot be read.
 * - `onlyLines`: the entry was itself derived from those lines, so they cannot be checked against it.
 * - `makers`: a copy that is being restored right now is not reported as a problem.
 */
export function copiesOf(
  guest: ProtectedGuest,
  observation: Observation,
  cached: GuestState | undefined,
  { onlyLines = false, makers = false }: { readonly onlyLines?: boolean; readonly makers?: boolean } = {},
): Copies {
  const { believed, doubts } = lineageClaims(guest, observation, cached, { all: onlyLines });
  const macs = macsOfCopies(guest, observation, cached);
  const { known, problem: unseenMove } = locateKnownCopy(guest, observation, cached?.current ?? null);
  const moves = [...migratedCopies(guest, observation).map(({ problem }) => problem), unseenMove];
  const problems = [...moves.filter((problem) => problem !== null), ...doubts];
  const found: Copy[] = believed.map(({ cluster, node, vmid, type, line }) => ({
    cluster,
    node,
    vmid,
    ...storedKind({ type }),
    epoch: line.epoch,
    phase: line.phase,
    since: line.at,
    operation: line.operation,
    ...(line.was === undefined ? {} : { was: { epoch: line.was, since: line.wasSince ?? 0 } }),
    ...(isVolid(line.source) ? { source: line.source } : {}),
    ...(line.kept === undefined || line.phase === 'live' ? {} : { kept: true }),
  }));
  const home = observation.clusters[guest.cluster];
  const views = viewsOf(guest, observation, cached);
  const drift = driftProblems(guest, observation, found);
  problems.push(...drift);
  const taken = found.some((i) => i.cluster === guest.cluster && i.vmid === guest.vmid);
  const { guest: original, doubt } = guestOnOwnVmid(guest, home, { copy: found[0], known });
  if (doubt !== null) problems.push(doubt);
  const type = (found[0] ?? original ?? known)?.type ?? 'lxc';
  // If copies exist, a guest that no lineage line names as their original is unrelated and is not touched. With
  // `same-vmid` a copy has the original's vmid, so a guest that the state records as a later copy is not the original.
  const knownThere =
    known !== null &&
    known.epoch > 0 &&
    original !== undefined &&
    isSameLocation(known, { ...original, cluster: guest.cluster });
  const attempts = attemptsOf(cached);
  const own =
    original === undefined ||
    taken ||
    knownThere ||
    (drift.length > 0 && found.length > 0) ||
    attempts.some((attempt) => isSameLocation(attempt, { ...original, cluster: guest.cluster }))
      ? null
      : identifyOwnVmidOccupant({
          guest,
          observation,
          occupant: original,
          highest: Math.max(0, known?.epoch ?? 0, ...found.map((i) => i.epoch)),
          named: believed.flatMap(({ line }) => successorOnOwnVmid(line)),
          macs,
        });
  if (own?.doubt != null) problems.push(own.doubt);
  if (own?.is != null) found.push(own.is);
  if (known !== null && known.epoch > 0 && !found.some((i) => i.epoch === known.epoch)) {
    addUnreadableCopy(guest, known, observation.clusters[known.cluster], found, problems);
  }
  // Such a copy has no lineage line because its restore was interrupted, or its node is unreachable.
  for (const attempt of attempts)
    if (isListed(attempt, observation) && !found.some((i) => i.epoch === attempt.epoch)) found.push(attempt);
  const unread: string[] = [];
  for (const view of views) {
    const unreadHere = unreadableConfigProblems(guest, view, { observation, found, known, type });
    unread.push(...unreadHere);
    problems.push(...unreadHere, ...missingLineageProblems(guest, view, found, { macs, makers, type }));
  }
  const reported = own !== null && (own.doubt !== null || own.is?.epoch !== 0);
  problems.push(...sameVmidProblems(guest, home, known, { type, taken: taken || reported }));
  const kept = found.filter((i) => i.kept === true && !wasStarted(i, observation));
  const others = found.filter((i) => !kept.includes(i));
  return { ...classifyCopies(guest, others, problems), kept, unread };
}

/** The copy that took over under the guest's own vmid, according to this lineage line. */
function successorOnOwnVmid({ cluster, next, operation }: Lineage): Copy[] {
  const key = next === undefined ? null : parseCopyKey(next);
  return key === null
    ? []
    : [{ ...key, cluster: key.cluster ?? cluster, phase: 'live', since: 0, operation }];
}

/** Adds a known copy whose config can't be read now, as long as its node lists its vmid. */
function addUnreadableCopy(
  { name, cluster }: Pick<ProtectedGuest, 'name' | 'cluster'>,
  known: Copy,
  view: ClusterView | undefined,
  found: Copy[],
  problems: string[],
): void {
  // The copy's config was moved aside for the copy that has its vmid now.
  const movedAside = found.some(
    (i) =>
      i.cluster === known.cluster &&
      i.vmid === known.vmid &&
      view?.lineages.some(
        ({ node, vmid, line }) => node === i.node && vmid === i.vmid && line.supersedes === copyKey(known),
      ) === true,
  );
  if (movedAside) return;
  if (view !== undefined && (listsVmid(view, known) || outdatedAt(view, known) !== undefined))
    found.push(known);
  // A higher epoch in the cluster always overrides the state.
  else if (view?.quorate === true && !found.some((i) => i.epoch > known.epoch && i.phase === 'live'))
    problems.push(
      `${name} was last seen as ${copyName(known, cluster)}, but that copy is no longer in the cluster; if it was removed intentionally, run \`proxwarden ack ${name} --forget-copy\``,
    );
}

function listsVmid(view: ClusterView, { node, vmid }: Pick<Copy, 'node' | 'vmid' | 'type'>): boolean {
  return guestsAt(view, vmid).some((guest) => guest.node === node);
}

/**
 * The state's record of a copy that one of our operations restored, abandoned and could not delete. The preceding copy
 * takes precedence.
 */
export function attemptOf(copy: Copy, record: Attempts | undefined): AbandonedCopy | undefined {
  return attemptsOf(record).find(
    (attempt) =>
      copy.phase === 'restored' &&
      copy.operation === attempt.operation &&
      copy.epoch === attempt.epoch &&
      isSameLocation(copy, attempt),
  );
}

export function isAttempt(copy: Copy, record: Attempts | undefined): boolean {
  return attemptOf(copy, record) !== undefined;
}

/**
 * Whether a copy's start was never requested. It has no autostart either, so it does not keep the current copy stopped.
 */
export function isUnstarted(copy: Copy, record: Attempts | undefined): boolean {
  return attemptOf(copy, record)?.unstarted === true;
}

/** Whether the copy's cluster lists a guest with its vmid on its node. */
export function isListed(copy: Copy, observation: Observation): boolean {
  const view = observation.clusters[copy.cluster];
  return view !== undefined && listsVmid(view, copy);
}

/** Whether the copy is running or has ever been started. If so, it counts like any other copy. */
function wasStarted(copy: Copy, observation: Observation): boolean {
  const view = observation.clusters[copy.cluster];
  const listed = view && guestsAt(view, copy.vmid).find(({ node }) => node === copy.node);
  const detail = detailOfCopy(observation, copy);
  const task = detail?.lastTask ?? null;
  return (
    // The cluster's list shows a stopped VM as running during its backup.
    (detail?.status ?? listed?.status) === 'running' || (task !== null && task.endedAt >= copy.since)
  );
}

function classifyCopies(
  { name, cluster }: Pick<ProtectedGuest, 'name' | 'cluster'>,
  found: readonly Copy[],
  problems: string[],
): Omit<Copies, 'kept' | 'unread'> {
  const sorted = found.toSorted((a, b) => b.epoch - a.epoch);
  for (const [index, copy] of sorted.entries()) {
    const next = sorted[index + 1];
    if (next !== undefined && next.epoch === copy.epoch)
      problems.push(
        `two copies of ${name} are both generation ${copy.epoch} (${copyName(copy, cluster)} and ${copyName(next, cluster)})`,
      );
  }
  const current = sorted.find((i) => i.phase !== 'restored') ?? null;
  const epoch = current?.epoch ?? -1;
  return {
    current,
    superseded: sorted.filter((i) => i !== current && i.epoch <= epoch),
    pending: sorted.filter((i) => i.phase === 'restored' && i.epoch > epoch),
    problems,
  };
}
