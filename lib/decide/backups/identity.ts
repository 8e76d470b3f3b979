/** Identifies which copy of a guest a backup belongs to, from the config in the backup. Pure. */
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import type { GuestState } from '../../model/state/state.ts';
import { isSmbiosUuid } from '../../model/cluster/nets.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { Copy } from '../../model/decision.ts';
import { clustersOf } from '../copies/clusters-and-vmids.ts';

/** `unknown`: the config inside could not be read, or proves nothing. */
export type BackupOwner =
  | { readonly kind: 'current'; readonly epoch: number }
  | { readonly kind: 'retired'; readonly epoch: number }
  /** `isUnclaimed`: nothing contradicts the backup, but the guest's MAC addresses are unknown. */
  | { readonly kind: 'foreign' | 'unknown'; readonly why: string; readonly isUnclaimed?: true };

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
  const { lineage } = archived;
  if (lineage !== null && (lineage.container !== guest.name || lineage.vmid !== backup.vmid))
    return {
      kind: 'foreign',
      why: `belongs to ${lineage.container}, generation ${lineage.epoch} (${guestLabel({ ...lineage, type: backup.type })})`,
    };
  // The guest's copies cannot be in that cluster, so the backup is of another guest with the same name.
  if (lineage !== null && ![backup.cluster, ...clustersOf(guest, undefined)].includes(lineage.cluster))
    return {
      kind: 'foreign',
      why: `belongs to another guest named ${guest.name} in cluster ${lineage.cluster}`,
    };
  if (macs.length === 0) return { kind: 'unknown', why: NO_MACS, isUnclaimed: true };
  const other = macMismatch(archived.macs, macs);
  if (other !== null) return { kind: 'foreign', why: other };
  const epoch = lineage?.epoch ?? (backup.vmid === guest.vmid ? 0 : null);
  if (epoch === null)
    return { kind: 'unknown', why: `${guestLabel(backup)} is not the original, and has no lineage line` };
  if (epoch < current.epoch && !isEpochOfCopy(current, epoch)) return { kind: 'retired', epoch };
  const there = lineage === null || lineage.cluster === current.cluster;
  if (
    there &&
    isEpochOfCopy(current, epoch) &&
    backup.vmid === current.vmid &&
    postdatesCopy(backup, current)
  )
    return { kind: 'current', epoch };
  return { kind: 'unknown', why: `belongs to generation ${epoch}, not to the current copy` };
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
export function isEpochOfCopy({ epoch, was }: Pick<Copy, 'epoch' | 'was'>, of: number): boolean {
  return of === epoch || of === was?.epoch;
}

/**
 * The MAC addresses that identify a guest's backups: from the inventory, or else from its current or last known config.
 */
export function knownMacs(
  guest: ProtectedGuest,
  current: Copy,
  observation: Pick<Observation, 'clusters'>,
  cached: GuestState | undefined,
): string[] {
  if (guest.macs.length > 0) return [...guest.macs];
  // An outdated view has an older config at that vmid, such as a standby's with other MACs.
  const isOutdated = outdatedCopy(observation, current) !== undefined;
  const detail = isOutdated ? undefined : detailOfCopy(observation, current);
  const identity = cached?.identity ?? null;
  const remembered = identity?.vmid === current.vmid ? identity.macs : undefined;
  const filed = observation.clusters[current.cluster]?.silentConfigs?.find(
    ({ node, vmid }) => node === current.node && vmid === current.vmid,
  );
  return detail?.macs ?? remembered ?? filed?.macs ?? [];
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
