/**
 * Finds guests that ProxWarden has moved. The current copy represents such a guest, under the original's vmid. Pure.
 */

import { matchesIdentifiers } from '../../../decide/copies/identity.ts';
import { parseCopyKey } from '../../../decide/copies/names.ts';
import { isSameKind } from '../../../model/cluster/guest-kind.ts';
import { PROXWARDEN_TAG, type Lineage } from '../../../model/copies/lineage.ts';
import { STANDBY_STEP } from '../../../model/copies/standby.ts';
import { derivedIndex, POOL_STEP } from '../../../model/inventory/vmid-pool.ts';
import { REHEARSAL_GUEST_NAME } from '../../../model/rehearsal.ts';
import type { SurveyedGuest } from '../inventory/draft/draft.ts';

/** A failover leaves these on a guest for a while. The guest was protected, so they must not switch its entry off. */
const IN_SERVICE = {
  running: true,
  onboot: true,
  lock: null,
  managedByHa: false,
  tags: [],
  lineage: null,
} as const;

/** Returns the guests, with each moved guest replacing its original. */
export function withMovedGuests<T extends SurveyedGuest>(guests: readonly T[]): T[] {
  const newest = new Map<string, { readonly guest: T; readonly lineage: Lineage }>();
  for (const guest of guests) {
    const { lineage } = guest;
    if (lineage == null || lineage.kept !== undefined || lineage.container === REHEARSAL_GUEST_NAME) continue;
    // A copy that has never been started counts only if its original cannot be read.
    const vmid = originalVmid(lineage, guests);
    if (lineage.phase !== 'live' && guests.find((other) => other.vmid === vmid)?.problem == null) continue;
    if ((newest.get(lineage.container)?.lineage.epoch ?? -1) < lineage.epoch)
      newest.set(lineage.container, { guest, lineage });
  }
  const moved = [...newest.values()].flatMap(({ guest, lineage }): T[] => {
    const vmid = originalVmid(lineage, guests);
    const original = guests.find(
      (other) => other.vmid === vmid && other !== guest && mayBeCopyOf(other, guest),
    );
    if (original === undefined && isFromOtherCluster(lineage, guests)) return [];
    const before = parseCopyKey(lineage.supersedes);
    const replaced = before?.epoch === 0 && lineage.vmid !== vmid ? before.node : guest.node;
    // The guest's copies are identified by this name.
    return [
      {
        ...guest,
        ...IN_SERVICE,
        vmid,
        node: lineage.home ?? original?.node ?? replaced,
        hostname: lineage.container,
      },
    ];
  });
  const others = guests.flatMap((guest): T[] => {
    const entry = moved.find(({ vmid }) => vmid === guest.vmid);
    if (entry === undefined) return [withoutCurrentCopy(guest, guests)];
    return mayBeCopyOf(guest, entry) ? [] : [{ ...guest, vmidOf: entry.hostname }];
  });
  return [...others, ...moved];
}

function mayBeCopyOf(other: SurveyedGuest, guest: SurveyedGuest): boolean {
  const isUnread = other.macs === undefined;
  return (
    isSameKind(other, guest) &&
    (isUnread || matchesIdentifiers({ macs: other.macs }, { macs: guest.macs ?? [] }))
  );
}

/** Whether the guest's home is another cluster or stand-alone node, whose file has its entry. */
function isFromOtherCluster({ container }: Lineage, guests: readonly SurveyedGuest[]): boolean {
  const lines = guests.flatMap(({ lineage }) => (lineage?.container === container ? [lineage] : []));
  return lines.some(({ supersedes, vmid }) => {
    const before = parseCopyKey(supersedes);
    return before?.cluster != null && (before.epoch === 0 || (before.vmid < POOL_STEP && vmid >= POOL_STEP));
  });
}

/**
 * A guest without a line of its own. A retired original stands for a copy that is elsewhere or cannot be read. A guest
 * that was restored or cloned from a copy has inherited its tag, and is an ordinary guest unless it duplicates one.
 */
function withoutCurrentCopy<T extends SurveyedGuest>(guest: T, guests: readonly T[]): T {
  if (guest.lineage != null || guest.vmid >= POOL_STEP || guest.problem !== null) return guest;
  if (guest.isRetired === true) return { ...guest, ...IN_SERVICE };
  const isDuplicate = guests.some(
    (other) => other !== guest && other.macs !== undefined && mayBeCopyOf(other, guest),
  );
  return isDuplicate ? guest : { ...guest, tags: guest.tags.filter((tag) => tag !== PROXWARDEN_TAG) };
}

/** The vmid of the original, which may have been deleted. */
function originalVmid(current: Lineage, guests: readonly SurveyedGuest[]): number {
  if (current.adopted !== undefined) return current.adopted;
  const older = guests.flatMap(({ lineage }) => (lineage?.container === current.container ? [lineage] : []));
  const copies = [current, ...older].flatMap(({ vmid, epoch, supersedes }) => {
    const [, before = '', earlier = ''] = /\/(\d+)@(\d+)$/.exec(supersedes) ?? [];
    return [{ vmid, epoch }, ...(before === '' ? [] : [{ vmid: Number(before), epoch: Number(earlier) }])];
  });
  const original = copies.find(({ epoch }) => epoch === 0);
  if (original !== undefined) return original.vmid;
  const derived = copies.find(({ vmid }) => vmid < POOL_STEP || derivedIndex(vmid) !== null);
  // Otherwise only former standbys are left, whose vmids end like that of the original.
  return derived === undefined ? current.vmid % STANDBY_STEP : derived.vmid % POOL_STEP;
}
