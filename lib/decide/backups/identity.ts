/** Identifies which copy of a guest a backup belongs to, from the config in the backup. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isSmbiosUuid } from '../../model/cluster/nets.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { isRetired, type Lineage } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { clustersOf, isSameVmid } from '../copies/clusters-and-vmids.ts';
import { matchesIdentifiers, recordedIdentifiers } from '../copies/identity.ts';
import { createdAtByHostClock } from './clocks.ts';

/** `unknown`: the config inside could not be read, or does not show which copy it is. */
export type BackupOwner =
  | { readonly kind: 'current'; readonly epoch: number }
  | { readonly kind: 'retired'; readonly epoch: number }
  | {
      readonly kind: 'foreign' | 'unknown';
      readonly why: string;
      /** Nothing contradicts the backup, but the guest's MAC addresses are unknown. */
      readonly isUnclaimed?: true;
      /** The backup has the guest's MAC addresses, so an operator may name it. */
      readonly isOfGuest?: true;
    };

export interface BackupOwnerRules {
  readonly guest: ProtectedGuest;
  readonly current: Copy;
  /** MAC addresses that identify the guest's backups; empty: unknown. */
  readonly macs: readonly string[];
}

/**
 * The archived MAC addresses are the proof: another cluster on the same datastore may use the same vmid, hostname and
 * notes.
 */
export function identifyBackup(backup: BackupView, { guest, current, macs }: BackupOwnerRules): BackupOwner {
  const { archived } = backup;
  if ((backup.type ?? 'lxc') !== (current.type ?? 'lxc'))
    return {
      kind: 'foreign',
      why: `belongs to ${backup.type === 'qemu' ? 'a VM' : 'a container'} with the same vmid`,
    };
  if (archived === null)
    return { kind: 'unknown', why: backup.problem ?? backup.unfinished ?? 'its config has not been read' };
  // A line that names another vmid came with a restore, and says nothing about the guest that was backed up.
  const line = archived.lineage?.vmid === backup.vmid ? archived.lineage : null;
  if (line !== null && line.container !== guest.name)
    return {
      kind: 'foreign',
      why: `belongs to ${line.container}, generation ${line.epoch} (${guestLabel({ ...line, type: backup.type })})`,
    };
  // A clone of the whole cluster has the same names, vmids and MACs, and perhaps the same datastore.
  if (
    line !== null &&
    ![backup.cluster, current.cluster, ...clustersOf(guest, undefined)].includes(line.cluster)
  )
    return {
      kind: 'foreign',
      why: `belongs to another guest named ${guest.name} in cluster ${line.cluster}`,
    };
  const other = macs.length === 0 ? null : macMismatch(archived.macs, macs);
  if (other !== null) return { kind: 'foreign', why: other };
  const owner = line === null ? ownerWithoutLine(backup, guest, current) : ownerByLine(backup, line, current);
  if (macs.length > 0) return owner;
  return { kind: 'unknown', why: NO_MACS, isUnclaimed: true };
}

function ownerByLine(backup: BackupView, { cluster, epoch }: Lineage, current: Copy): BackupOwner {
  if (!isEpochOfCopy(current, epoch) && epoch < current.epoch) return { kind: 'retired', epoch };
  const isOwn = isEpochOfCopy(current, epoch) && isSameVmid({ cluster, vmid: backup.vmid }, current);
  if (isOwn && postdatesCopy(backup, current)) return { kind: 'current', epoch };
  const why = isOwn
    ? `older than the current copy (generation ${current.epoch})`
    : `belongs to generation ${epoch}, not to the current copy`;
  return { kind: 'unknown', why, isOfGuest: true };
}

/** An original has no line, and an operator may have replaced a copy's notes. Only the vmid and the time are left. */
function ownerWithoutLine(backup: BackupView, guest: ProtectedGuest, current: Copy): BackupOwner {
  const isOriginalVmid = backup.vmid === guest.vmid;
  const inherited = backup.archived?.lineage ?? null;
  // Such an original has replaced a later copy. Its backups count once a run has given it a line of its own.
  if (current.epoch === 0 && inherited?.container === guest.name)
    return {
      kind: 'unknown',
      why: `belongs to ${guest.name}, generation ${inherited.epoch} (${guestLabel({ ...inherited, type: backup.type })})`,
      isOfGuest: true,
    };
  const isOwnPeriod = isEpochOfCopy(current, 0) && postdatesCopy(backup, current);
  if (backup.vmid === current.vmid) {
    if (isOwnPeriod && (current.was ?? current).since === 0) return { kind: 'current', epoch: 0 };
    // A job may still back up the original, whose vmid a copy in another cluster may have too.
    const isOriginal =
      (isOriginalVmid && current.cluster !== guest.cluster) ||
      (backup.archived !== null && isRetired(backup.archived));
    if (!isOriginal && (isOwnPeriod || createdAtByHostClock(backup) >= current.since))
      return { kind: 'current', epoch: current.epoch };
  }
  if (isOriginalVmid && current.epoch > 0) return { kind: 'retired', epoch: 0 };
  const why =
    backup.vmid === current.vmid
      ? `older than the current copy (generation ${current.epoch})`
      : `${guestLabel(backup)} is not the original, and has no lineage line`;
  return { kind: 'unknown', why, isOfGuest: true };
}

/**
 * Whether the backup was created after the copy. A backup that contains the copy's own lineage line was, regardless of
 * timestamps: this host's clock may have been ahead, and an hour repeats when daylight saving time ends.
 */
export function postdatesCopy(
  { at, archived }: Pick<BackupView, 'at' | 'archived'>,
  { operation, since, was }: Copy,
): boolean {
  const line = archived?.lineage ?? null;
  if (line !== null && line.phase === 'live' && line.operation === operation && line.at === since)
    return true;
  // An archive's time has no fractions of a second, but that of a line has.
  return at >= Math.floor((was?.since ?? since) / 1000) * 1000;
}

/**
 * Whether backups of that epoch are of the current copy, either as it is now or as it was before it took over again.
 */
function isEpochOfCopy({ epoch, was }: Pick<Copy, 'epoch' | 'was'>, of: number): boolean {
  return of === epoch || of === was?.epoch;
}

/** The MAC addresses that identify a guest's backups: those on record, or else those of its current config. */
export function knownMacs(
  guest: ProtectedGuest,
  current: Copy,
  observation: Pick<Observation, 'clusters'>,
  cached: GuestState | undefined,
): string[] {
  const recorded = recordedIdentifiers({ guest, record: cached });
  // An outdated view has an older config at that vmid, such as a standby's with other MACs.
  const isOutdated = outdatedCopy(observation, current) !== undefined;
  const detail = isOutdated ? undefined : detailOfCopy(observation, current);
  const isOwn = detail !== undefined && matchesIdentifiers(detail, recorded);
  if (isOwn || recorded.macs.length > 0)
    return [...new Set([...(isOwn ? detail.macs : []), ...recorded.macs])];
  const filed = observation.clusters[current.cluster]?.silentConfigs?.find(
    ({ node, vmid }) => node === current.node && vmid === current.vmid,
  );
  return [...(filed?.macs ?? [])];
}

export const NO_MACS =
  'it cannot be matched to the guest because no MAC address is known (set `macs:` in the inventory)';

/**
 * Why the archived interfaces don't belong to a guest with the `known` MAC addresses; null: they do. One common address
 * is enough, since network interfaces get added and removed.
 */
export function macMismatch(archived: readonly string[], known: readonly string[]): string | null {
  const wanted = new Set(known.map((mac) => mac.toUpperCase()));
  const inside = archived.map((mac) => mac.toUpperCase());
  if (inside.some((mac) => wanted.has(mac))) return null;
  if ([...inside, ...wanted].some(isSmbiosUuid))
    return `it has a different identity (found ${inside.join(', ') || 'none'}, expected ${[...wanted].join(', ')}); if both belong to this guest, list both under \`macs:\``;
  return inside.length === 0
    ? `it cannot be matched to the guest because it has no network interface (expected MAC ${[...wanted].join(', ')})`
    : `it belongs to another guest (found MAC ${inside.join(', ')}, expected ${[...wanted].join(', ')}); if the guest's MAC has changed, list both under \`macs:\``;
}
