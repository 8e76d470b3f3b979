/**
 * Decides which superseded copies an operator may delete, and explains why the others stay. Pure. Nothing is
 * deleted unless the current copy is healthy, has a usable backup, and has been in service for seven days (unless
 * the operator skips that wait).
 */

import type { Mount } from '../../model/cluster/guest-config.ts';
import { guestLabel, isHaSidOf } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView, GuestDetail } from '../../model/cluster/observation.ts';
import type { ReplicationJob } from '../../model/cluster/replication.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { ownerOfVolume, storageOf } from '../../model/cluster/volid.ts';
import { recordedArchives } from '../../model/copies/kept-archive.ts';
import { lineageMatchesGuest, isRetired, parseLineage } from '../../model/copies/lineage.ts';
import type { Gate, Copy, Verdict } from '../../model/decision.ts';
import { backupStoragesText } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { guestStep, onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, textOf, type Advice } from '../../util/advice.ts';
import { configText } from '../../util/text.ts';
import { DAY_MS, formatDuration, formatSpan, formatUntil } from '../../util/units.ts';
import { hasReserve, nextArchiveRefusal } from '../backups/archive-space.ts';
import type { BackupChoice } from '../backups/choose.ts';
import { chooseBackup, summarizeRejections } from '../backups/choose.ts';
import { contradictsHost } from '../backups/clocks.ts';
import { backupSpaceProblem, unlistedBackupsText } from '../backups/fresh-backup.ts';
import { knownMacs } from '../backups/identity.ts';
import { isKnownNotToFit } from '../backups/nightly.ts';
import { replicationObstacle } from '../backups/replicas.ts';
import { isSameLocation, mayHaveVmid } from '../copies/clusters-and-vmids.ts';
import { tookOverFrom, type Copies } from '../copies/find-copies.ts';
import { allCopies } from '../copies/find-copies.ts';
import { identifiersOf, whyLeftAlone } from '../copies/identity.ts';
import { copyName } from '../copies/names.ts';
import { problemAdvice } from '../copies/problem-advice.ts';
import { fail, pass } from '../gate.ts';
import { proofOf } from '../proof/proof.ts';
import { removeHaEntryStep } from '../remedies/ha-entries.ts';
import type { UniqueData } from './unique-data.ts';

/** How long the current copy must have been in service. */
export const CLEANUP_AFTER_MS = 7 * DAY_MS;

export interface LeftoverInput extends Situation {
  readonly guest: ProtectedGuest;
  readonly copies: Copies;
}

export interface CleanupInput extends LeftoverInput {
  readonly verdict: Verdict;
  /** The backups of the current copy, read now. */
  readonly backup: BackupChoice;
  /** How far the clocks of the nodes that have responded are ahead of this host's, ms. */
  readonly clockOffsets: readonly number[];
  /** The replication jobs of each cluster that has an old copy. */
  readonly replicationJobs?: ReadonlyMap<string, readonly ReplicationJob[]> | undefined;
  /** How long the current copy must have been in service; undefined: seven days. */
  readonly afterMs?: number | undefined;
  /** An operator has asked for the cleanup, which then also releases the kept archive. */
  readonly isManual?: boolean | undefined;
}

/** What a fresh read shows of an old copy. */
export interface CopyContents {
  /** Its name in Proxmox VE, and when it last ran. */
  readonly about: string;
  readonly unique: readonly UniqueData[];
}

export interface CleanupEntry {
  /** Absent: not read, or the copy stays for another reason than its data. */
  readonly contents?: CopyContents;
  readonly old: Copy;
  /** The copy's own volumes; empty: its config can't be read. */
  readonly disks: readonly Mount[];
  /** Why the copy stays; null: it may be deleted. */
  readonly stays: string | null;
}

export interface CleanupPlan {
  /** The gates for all copies. If one fails, every copy stays. */
  readonly gates: readonly Gate[];
  readonly entries: readonly CleanupEntry[];
}

export function cleanupPlan(input: CleanupInput): CleanupPlan {
  return {
    gates: cleanupGates(input),
    entries: input.copies.superseded.map((old) => {
      const detail = detailOfCopy(input.observation, old);
      return {
        old,
        disks: [...(detail?.config.mounts ?? []), ...(detail?.config.unused ?? [])].filter(
          (m) => m.kind === 'volume',
        ),
        stays:
          haEntryObstacle(input.observation.clusters[old.cluster], old.vmid) ??
          whyNotRemovable(input, old) ??
          replicationObstacle(input.replicationJobs?.get(old.cluster) ?? [], old.vmid),
      };
    }),
  };
}

/** Why the guest may have old copies that the observation does not show; null: it shows all. */
export function whyCopiesAreUnknown({
  guest,
  copies,
  observation,
}: Pick<LeftoverInput, 'guest' | 'copies' | 'observation'>): string | null {
  const cluster = copies.current?.cluster ?? guest.cluster;
  const view = observation.clusters[cluster];
  if (view?.via == null)
    return [`no node with quorum responds in cluster ${cluster}`, ...(view?.problems ?? [])].join('; ');
  const unread = view.unread.find(
    ({ node, vmid }) =>
      mayHaveVmid(guest, cluster, vmid) &&
      !allCopies(copies).some((copy) => isSameLocation(copy, { cluster, node, vmid })),
  );
  return (
    copies.unread[0] ??
    (unread === undefined ? null : `guest ${unread.vmid} on ${unread.node} cannot be read`)
  );
}

/** The entries that may be deleted: none while a gate fails. */
export function removableEntries({ gates, entries }: CleanupPlan): readonly CleanupEntry[] {
  return gates.every((g) => g.ok) ? entries.filter((e) => e.stays === null) : [];
}

function cleanupGates(input: CleanupInput): Gate[] {
  const { guest, copies, verdict, observation } = input;
  const { name } = guest;
  const { current, pending, problems } = copies;
  if (current === null || current.epoch === 0)
    return [fail('current', `${name} has not been failed over`, 'there is nothing to clean up')];
  const itsName = copyName(current);
  const obstacles = [...problems, ...pending.map((p) => `${copyName(p)} is an unfinished copy`)];
  const readable = detailOfCopy(observation, current) !== undefined;
  return [
    obstacles.length === 0
      ? pass('lineage', `${itsName} is the current copy; the inventory and the notes of all copies agree`)
      : fail(
          'lineage',
          obstacles.join('; '),
          problems.length === 0
            ? 'correct the inventory, or the notes of that copy'
            : problemAdvice(copies).fix,
        ),
    ageGate(input, current),
    verdict.kind === 'healthy' && readable
      ? pass('service', verdict.reason)
      : fail(
          'service',
          `${name} is ${verdict.kind === 'stopped-by-hand' ? 'stopped' : verdict.kind === 'inconclusive' ? 'not known to be healthy' : verdict.kind} (${verdict.reason})${readable ? '' : `, and ${itsName} cannot be read`}, so an older copy may still be needed`,
          'fix the guest first',
        ),
    backupGate(input, current),
  ];
}

function ageGate(
  { guest, now, clockOffsets, afterMs = CLEANUP_AFTER_MS }: CleanupInput,
  current: Copy,
): Gate {
  const age = Math.max(now - current.since, 0);
  const text = `${copyName(current)} has been the current copy for ${formatSpan(age)}`;
  const skip = advice`or run ${proxwarden('cleanup', guest.name, { now: true })}`;
  if (age < afterMs)
    return fail(
      'age',
      `${text}; older copies are kept for ${formatDuration(afterMs)}`,
      advice`wait for ${formatUntil(current.since + afterMs, now)}, ${skip}`,
    );
  if (afterMs === 0) return pass('age', text);
  const unknown = `the age of ${copyName(current)} is unknown`;
  if (clockOffsets.length === 0)
    return fail('age', `${unknown}, because no node reports its time`, advice`try again, ${skip}`);
  const offset = clockOffsets.find(contradictsHost);
  return offset === undefined
    ? pass('age', text)
    : fail(
        'age',
        `${unknown}, because the clock of the ProxWarden host is ${formatSpan(Math.abs(offset))} ${offset > 0 ? 'behind' : 'ahead of'} a node's`,
        advice`correct the wrong clock, ${skip}`,
      );
}

/**
 * The backup from which the current copy was restored, if a kept archive leaves no space for a new one. Otherwise the
 * backup and the cleanup would wait for each other. Its age does not matter, since the old copies are no newer.
 */
function standInBackup(
  { guest, observation, state, now, isManual }: CleanupInput,
  current: Copy,
): BackupView | null {
  const { backups, clusters } = observation;
  const view = clusters[current.cluster];
  if (isManual !== true || view === undefined) return null;
  // Only a backup that was tried shows what suspend mode's temporary files need.
  const hasLackedSpace = isKnownNotToFit(guest, { ...state.containers[guest.name], current }, view, now);
  const isInTheWay = (volid: string): boolean => {
    const place = { node: current.node, storage: storageOf(volid) };
    return hasReserve(guest, view, place)
      ? hasLackedSpace || nextArchiveRefusal({ view, backups }, current, place, 'backup') !== null
      : backupSpaceProblem(view, place.storage, current, backups) !== null;
  };
  if (!recordedArchives(state, guest.name).some(isInTheWay)) return null;
  const macs = knownMacs(guest, current, observation, state.containers[guest.name]);
  return chooseBackup(backups, { guest, current, macs, now, wroteUntil: current.since }).chosen;
}

function backupGate(input: CleanupInput, current: Copy): Gate {
  const { guest, observation, backup, now } = input;
  const chosen = backup.chosen ?? standInBackup(input, current);
  if (chosen !== null) return pass('backup', `${chosen.volid}, ${formatSpan(now - chosen.at)} old`);
  const unlisted = unlistedBackupsText(observation, guest, current);
  if (unlisted !== null)
    return fail(
      'backup',
      unlisted,
      advice`check the storage with ${onNode(current.node, shellStep('pvesm status', 'none'))}, then try again`,
    );
  const reasons = summarizeRejections(backup.rejected).map((r) => `${r.what}: ${r.why}`);
  return fail(
    'backup',
    `there is no usable backup of ${copyName(current)} on ${backupStoragesText(guest, guest.cluster)} (${reasons.join('; ') || 'no backups found'})`,
    toRun(proxwarden('backup', guest.name)),
  );
}

/**
 * The guest's HA entry, if there is one: Proxmox VE refuses to delete such a guest. `harmless`: an entry in this
 * state doesn't count.
 */
export function haEntryObstacle(
  view: ClusterView | undefined,
  vmid: number,
  harmless?: string,
): string | null {
  const entry = view?.ha.find((e) => isHaSidOf(e.sid, vmid) && e.state !== harmless);
  return entry === undefined
    ? null
    : `the HA entry ${entry.sid} (${entry.state}) exists; run ${textOf(removeHaEntryStep(entry))}`;
}

/**
 * Why a superseded copy may be neither deleted nor replaced; null: its node's current report shows that it is unused.
 */
export function whyNotRemovable(input: LeftoverInput, old: Copy): string | null {
  const found = removalObstacle(input, old);
  return found === null || typeof found === 'string' ? found : textOf(advice`${found.why}; ${found.fix}`);
}

/** Like `whyNotRemovable`, but a step that removes the obstacle stays apart from the reason. */
export function removalObstacle(
  input: LeftoverInput,
  old: Copy,
): string | { readonly why: string; readonly fix: Advice } | null {
  const { copies, observation, inventory, state, now } = input;
  const detail = detailOfCopy(observation, old);
  const view = observation.clusters[old.cluster];
  if (view === undefined || !view.quorate) return `no node with quorum responds in cluster ${old.cluster}`;
  const node = view.nodes.find((n) => n.name === old.node);
  // Without quorum its node would remove the disks and keep the config (docs/dev/proxmox.md, “Data loss hazards”).
  if (node?.apiAnswers !== true || !(node.online || view.standalone)) return `${old.node} does not respond`;
  if (detail === undefined) return `${guestLabel(old)} cannot be read on ${old.node}`;
  if (old.epoch >= (copies.current?.epoch ?? 0)) return 'it has the same generation as the current copy';
  const proof = proofOf({ copy: old, observation, probes: [], inventory, state, now });
  if (proof.level !== 2) return `it is not proven to be stopped (${proof.rests.join('; ')})`;
  // A job may back up the stopped copy every few minutes. Whatever removes the copy waits for that backup.
  const backupLock = view.backupLocks?.find(({ vmid }) => vmid === old.vmid);
  if (detail.lock !== null && backupLock?.cut === true)
    return {
      why: 'an interrupted backup has locked it',
      fix: toRun(onNode(old.node, guestStep(old, 'unlock'))),
    };
  if (detail.lock !== null && backupLock === undefined) return `it is locked (${detail.lock})`;
  if (detail.protection)
    return { why: 'it is protected', fix: toRun(onNode(old.node, guestStep(old, 'set', '--protection 0'))) };
  if (detail.template) return 'it is a template';
  return whyOwnershipUnproven(input, old, detail) ?? sharedDiskProblem(input, old);
}

/**
 * Why `old` is not proven to be an old copy of this guest. It must pass the rule for what a guest is. An original has no
 * lineage line, so a copy's line must name it or, if that copy was deleted, it must be marked as retired.
 */
function whyOwnershipUnproven(
  { guest, observation, state }: LeftoverInput,
  old: Copy,
  detail: GuestDetail,
): string | null {
  // The placeholder of an interrupted failback has no disk and no MAC address, only its own lineage line.
  const line = parseLineage(detail.description);
  const hasOwnLine = line?.container === guest.name && lineageMatchesGuest(line, old);
  if (hasOwnLine && detail.config.mounts.length === 0) return null;
  const subject = { guest, observation, record: state.containers[guest.name] };
  const other = whyLeftAlone(subject, old);
  if (other !== null || hasOwnLine) return other;
  if (identifiersOf(subject).macs.length === 0)
    return `it cannot be matched to ${guest.name} because no MAC address is known`;
  if (old.epoch > 0) return null;
  const named = Object.values(observation.clusters).some(({ cluster, lineages }) =>
    lineages.some(
      ({ node, vmid, line: next }) =>
        next.container === guest.name &&
        tookOverFrom(next, old) &&
        lineageMatchesGuest(next, { cluster, node, vmid }),
    ),
  );
  return named || isRetired(detail)
    ? null
    : `no lineage line names ${copyName(old)} as the replaced guest; if it is the original, delete it manually`;
}

/**
 * Why a deletion would damage another copy: it removes all volumes with the old copy's vmid in their names, and an
 * operator may have attached one of them to the other copy.
 */
function sharedDiskProblem({ copies, observation }: LeftoverInput, old: Copy): string | null {
  for (const other of allCopies(copies)) {
    if (isSameLocation(other, old)) continue;
    // In another cluster the same vmid names other volumes, unless both clusters may use the storage.
    const isOutOfReach = (volid: string): boolean =>
      other.cluster !== old.cluster &&
      observation.clusters[other.cluster]?.storages.find(
        ({ node, storage }) => node === other.node && storage === storageOf(volid),
      )?.shared === false;
    const detail = detailOfCopy(observation, other);
    const use = detail === undefined ? null : volumeUseBy(detail, old.vmid, isOutOfReach);
    if (use !== null) return use;
  }
  return null;
}

/** How a guest uses a volume of the vmid `owner`, by its volid or by a path; null: it uses none. */
export function volumeUseBy(
  user: GuestDetail,
  owner: number,
  isOutOfReach = (_source: string): boolean => false,
): string | null {
  const { mounts, devices, raw } = user.config;
  const used = [
    ...mounts,
    ...devices.map(({ key, path }) => ({ key, source: path })),
    ...raw.map(({ key, value }) => ({ key, source: value })),
  ].find(({ source }) => ownerOfVolume(source) === owner && !isOutOfReach(source));
  return used === undefined
    ? null
    : `${copyName(user)} uses its disk ${configText(used.source)} (${used.key})`;
}
