/** Finds a guest's copies in the cluster views. Every run repeats this from scratch. Pure. */

import { storedKind, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy, guestsAt, listedAt } from '../../model/cluster/guest-lookup.ts';
import { knownTask } from '../../model/cluster/last-task.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { outdatedAt } from '../../model/cluster/outdated-view.ts';
import { isVolid } from '../../model/cluster/volid.ts';
import { attemptsOf, type AbandonedCopy, type Attempts } from '../../model/copies/abandoned-copy.ts';
import type { Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { isSameLocation, isSameVmid, viewsOf } from './clusters-and-vmids.ts';
import { examineOwnVmid, type ObservedSubject } from './find-original.ts';
import { identifyGuest, isRecordOf, type Subject } from './identity.ts';
import { migratedCopies, locateKnownCopy, silentOldNodes } from './migrated.ts';
import { copyKey, copyName, copyOfKey } from './names.ts';
import {
  driftProblems,
  unreadableConfigProblems,
  missingLineageProblems,
  sameVmidProblems,
} from './problems.ts';
import { olderRecordedCopies } from './recorded-copies.ts';
import { findRival, type Rival } from './serving.ts';
import { lineageClaims, type LineageClaim } from './trusted-lineage.ts';
import {
  alteredCopyProblem,
  mismatchProblem,
  revertedConfigProblem,
  rivalProblem,
  successorProblem,
  type Unsettled,
} from './unsettled.ts';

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
  /** The step that one of `problems` advises, if any does. */
  readonly next?: Advice | undefined;
  /** The step if the recorded copy has disappeared, which the last of `problems` reports. */
  readonly forget?: Advice;
  /** For each of `problems` that is a guest in the middle of its restore: its cluster. */
  readonly partialIn?: readonly string[];
  /** Those of `problems` that only lack a response: a guest that may be a later copy can't be read. */
  readonly unread: readonly string[];
  /** Set if only an operator can tell which guest is the protected one. `problems` has its text too. */
  readonly unsettled?: Unsettled;
  /** The older copy that has served in place of the current one. It is not stopped. */
  readonly rival?: Rival;
  /** Those of `superseded` that have other identifiers now. They need proof, but are left alone. */
  readonly altered?: readonly Copy[];
  /** A copy was migrated from this node, and may still run there. */
  readonly oldNode?: Target;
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
  const before = copyOfKey(supersedes, cluster);
  return before?.epoch === old.epoch && epoch > old.epoch && isSameLocation(before, old);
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
  const subject = { guest, observation, record: cached };
  const recorded = isRecordOf(guest, cached) ? (cached?.current ?? null) : null;
  const { known, problem: unseenMove } = locateKnownCopy(guest, observation, recorded);
  const claims = lineageClaims(guest, observation, cached, { all: onlyLines });
  const believed = claims.believed.filter((claim) => !isRestoredLine(claim, known, observation));
  const lines = believed.map(({ line }) => line);
  const claimed = believed.map(copyOfClaim);
  const drift = driftProblems(guest, observation, claimed);
  const type = kindOfGuest(subject, claimed[0] ?? known);
  const ownVmid = examineOwnVmid(subject, { claimed, lines, known, type, hasDrift: drift.length > 0 });

  const found = [...claimed, ...ownVmid.copies];
  const isMissing =
    known !== null && !ownVmid.isKnownOvertaken && !accountForKnownCopy(subject, known, found);
  addAbandonedCopies(subject, found);
  found.push(...olderRecordedCopies(subject, found, lines));

  const moves = [...migratedCopies(guest, observation).map(({ problem }) => problem), unseenMove];
  const problems = [...moves, ...claims.doubts, ...drift, ownVmid.doubt].filter(
    (problem) => problem !== null,
  );
  const [oldNode] = moves.some((move) => move !== null) ? silentOldNodes(guest, observation) : [];
  const steps: Advice[] = [];
  const unread: string[] = [];
  const partialIn: string[] = [];
  for (const view of viewsOf(guest, observation, cached)) {
    const unreadable = unreadableConfigProblems(guest, view, { observation, found, known, type });
    unread.push(...unreadable);
    const strays = missingLineageProblems(subject, view, found, { makers, type });
    problems.push(...unreadable, ...strays.map(({ text }) => text));
    steps.push(...strays.map(({ next }) => next));
    partialIn.push(...strays.flatMap(({ isPartial }) => (isPartial === true ? view.cluster : [])));
  }
  const home = observation.clusters[guest.cluster];
  problems.push(...sameVmidProblems(guest, home, known, { type, taken: ownVmid.isAccountedFor }));

  const kept = found.filter((copy) => copy.kept === true && !wasStarted(copy, observation));
  const others = found.filter((copy) => !kept.includes(copy));
  const copies = withIdentities(subject, {
    ...classifyCopies(guest, others, problems),
    kept,
    unread,
    ...(oldNode === undefined ? {} : { oldNode }),
    ...(steps.length === 0 ? {} : { next: steps[0], partialIn }),
  });
  if (!isMissing || copies.unsettled !== undefined) return copies;
  const forget = advice`if it was removed intentionally, run ${proxwarden('ack', guest.name, { 'forget-copy': true })}`;
  const missing = `${guest.name} was last seen as ${copyName(known, guest.cluster)}, but that copy is no longer in the cluster`;
  return { ...copies, forget, problems: [...copies.problems, missing] };
}

function kindOfGuest({ guest, observation }: ObservedSubject, copy: Copy | null): GuestKind {
  const home = observation.clusters[guest.cluster];
  return (copy ?? (home && guestsAt(home, guest.vmid)[0]))?.type ?? 'lxc';
}

/** Such a copy has no lineage line because its restore was interrupted, or its node is unreachable. */
function addAbandonedCopies({ observation, record }: ObservedSubject, found: Copy[]): void {
  for (const attempt of attemptsOf(record)) {
    // An adoption gives the same guest a later generation.
    const isFound = found.some(
      (copy) => copy.epoch === attempt.epoch || (copy.epoch > attempt.epoch && isSameLocation(copy, attempt)),
    );
    if (isListed(attempt, observation) && !isFound) found.push(attempt);
  }
}

/** The copy that a lineage line describes. */
export function copyOfClaim({ cluster, node, vmid, type, line }: LineageClaim): Copy {
  return {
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
  };
}

/** Whether an older line has come back with a backup that an operator restored over the current copy. */
function isRestoredLine(claim: LineageClaim, known: Copy | null, { clusters }: Observation): boolean {
  return (
    known !== null &&
    claim.line.epoch < known.epoch &&
    isSameLocation(claim, known) &&
    outdatedAt(clusters[known.cluster], known) === undefined
  );
}

/** Applies the rule of identity.ts to the copies that are on record. */
function withIdentities(subject: ObservedSubject, copies: Copies): Copies {
  const { current } = copies;
  // An outdated view has an older config at the current copy's vmid.
  if (current !== null && outdatedAt(subject.observation.clusters[current.cluster], current) !== undefined)
    return copies;
  const identityOf = (old: Copy) => (old.phase === 'restored' ? 'unread' : identifyGuest(subject, old, true));
  const superseded = copies.superseded.filter((old) => !['unrelated', 'standby'].includes(identityOf(old)));
  const altered = superseded.filter((old) => identityOf(old) === 'altered');
  const rival = current === null ? null : findRival(subject, current, superseded);
  const unsettled =
    (current === null || rival === null
      ? null
      : (revertedConfigProblem(subject, current, [rival.copy]) ?? rivalProblem(subject, current, rival))) ??
    successorProblem(subject, current, [...allCopies({ ...copies, superseded }), ...copies.kept]) ??
    (current === null
      ? null
      : (mismatchProblem(subject, current, superseded) ??
        revertedConfigProblem(subject, current, superseded) ??
        altered.flatMap((old) => alteredCopyProblem(subject, current, old) ?? [])[0]));
  return {
    ...copies,
    superseded,
    ...(altered.length === 0 ? {} : { altered }),
    ...(rival === null ? {} : { rival }),
    ...(unsettled == null ? {} : { unsettled, problems: [...copies.problems, unsettled.text] }),
  };
}

/**
 * Adds a known copy whose line can't be read now, as long as its node lists its vmid. Returns false if the copy has
 * disappeared from its cluster.
 */
function accountForKnownCopy(subject: Subject, known: Copy, found: Copy[]): boolean {
  if (known.epoch === 0 || found.some(({ epoch }) => epoch === known.epoch)) return true;
  const view = subject.observation.clusters[known.cluster];
  // A later copy has its place, or its config was moved aside for the copy that has its vmid now.
  const isReplaced = found.some(
    (copy) =>
      isSameVmid(copy, known) &&
      ((copy.node === known.node && copy.epoch > known.epoch) ||
        view?.lineages.some(
          ({ node, vmid, line }) =>
            node === copy.node && vmid === copy.vmid && line.supersedes === copyKey(known),
        ) === true),
  );
  if (isReplaced || view === undefined) return true;
  const isPresent = listedAt(view, known) !== undefined && identifyGuest(subject, known, true) !== 'standby';
  if (isPresent || outdatedAt(view, known) !== undefined) found.push(known);
  // A higher epoch in the cluster always overrides the state.
  return (
    !view.quorate ||
    found.some((copy) => copy === known || (copy.epoch > known.epoch && copy.phase === 'live'))
  );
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
  return listedAt(observation.clusters[copy.cluster], copy) !== undefined;
}

/** Whether the copy is running, or its task log shows a start. False proves nothing: the log may be unread or rotated. */
export function wasStarted(copy: Copy, observation: Observation): boolean {
  const listed = listedAt(observation.clusters[copy.cluster], copy);
  const detail = detailOfCopy(observation, copy);
  const task = knownTask(detail);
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
  const current = sorted.find((copy) => copy.phase !== 'restored') ?? null;
  const epoch = current?.epoch ?? -1;
  return {
    current,
    superseded: sorted.filter((copy) => copy !== current && copy.epoch <= epoch),
    pending: sorted.filter((copy) => copy.phase === 'restored' && copy.epoch > epoch),
    problems,
  };
}
