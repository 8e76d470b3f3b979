/**
 * Explains why a VM is stalled although its status is running. This reason takes precedence over the results of its
 * checks. Pure.
 */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';

/** `VM 201 stands still, since local on pve1 has no room left`; null: no such reason is known. */
export function stallReason(observation: Observation, current: Copy | null): string | null {
  const detail = current === null ? undefined : detailOfCopy(observation, current);
  if (detail?.standstill === undefined) return null;
  return detail.standstill === 'no-room'
    ? `${guestLabel(detail)} is paused because ${fullStorageText(detail)} on ${detail.node} is full`
    : `the QEMU process of ${guestLabel(detail)} does not respond`;
}

/** If there are several storages, it is not known which one is full. */
export function fullStorageText({ storages = [] }: Pick<GuestDetail, 'storages'>): string {
  return storages.length === 0 ? 'its storage' : storages.join(' or ');
}
