/**
 * Finds guests that ProxWarden has moved. The current copy represents such a guest, under the original's vmid. Pure.
 */
import type { Lineage } from '../../../../model/copies/lineage.ts';
import { REHEARSAL_GUEST_NAME } from '../../../../model/rehearsal.ts';
import { STANDBY_STEP } from '../../../../model/copies/standby.ts';
import { derivedIndex, POOL_STEP } from '../../../../model/inventory/vmid-pool.ts';
import type { SurveyedGuest } from './draft.ts';

/** Returns the guests, with each moved guest replacing its original. */
export function withMovedGuests<T extends SurveyedGuest>(guests: readonly T[]): T[] {
  const current = new Map<string, { readonly guest: T; readonly lineage: Lineage }>();
  for (const guest of guests) {
    const { lineage } = guest;
    // A copy that has never been started doesn't count, and its original wins.
    if (lineage == null || lineage.phase !== 'live' || lineage.kept !== undefined) continue;
    if (lineage.container === REHEARSAL_GUEST_NAME) continue;
    if ((current.get(lineage.container)?.lineage.epoch ?? -1) < lineage.epoch)
      current.set(lineage.container, { guest, lineage });
  }
  const moved = [...current.values()].map(({ guest, lineage }): T => {
    const vmid = originalVmid(lineage, guests);
    const [before = ''] = lineage.supersedes.split('/');
    const originalGuest = guests.find((candidate) => candidate.vmid === vmid && candidate !== guest);
    return {
      ...guest,
      vmid,
      node: lineage.home ?? originalGuest?.node ?? (lineage.epoch === 1 ? before : guest.node),
      // The guest's copies are identified by this name.
      hostname: lineage.container,
      tags: [],
      lineage: null,
    };
  });
  const vmids = new Set(moved.map(({ vmid }) => vmid));
  return [...guests.filter(({ vmid }) => !vmids.has(vmid)), ...moved];
}

/** The vmid of the original, which may have been deleted. */
function originalVmid(current: Lineage, guests: readonly SurveyedGuest[]): number {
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
