/**
 * Explains why a VM is stalled although its status is running. This reason takes precedence over the results of its
 * checks. Pure.
 */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';

/** Null: no such reason is known. A VM stays paused after space has been freed, so the cause is worded as past. */
export function stallReason(observation: Observation, current: Copy | null): string | null {
  const detail = current === null ? undefined : detailOfCopy(observation, current);
  if (detail?.standstill === undefined) return null;
  return detail.standstill === 'no-room'
    ? `${guestLabel(detail)} is paused because ${fullStorageText(detail)} on ${detail.node} ran out of space`
    : `the QEMU process of ${guestLabel(detail)} does not respond`;
}

/** Whether QEMU reports that it does not execute the guest, which explains any failed check. */
export function isHalted(observation: Observation, copy: Copy): boolean {
  const detail = detailOfCopy(observation, copy);
  return detail?.standstill === 'no-room' || detail?.isPaused === true;
}

/** If there are several storages, it is not known which one is full. */
export function fullStorageText({ storages = [] }: Pick<GuestDetail, 'storages'>): string {
  return storages.length === 0 ? 'its storage' : storages.join(' or ');
}
