/** Recognises copies whose restore was interrupted or is still running. Pure. */

import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import { chained, forNode, guestStep } from '../../model/steps/steps.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';

/** Whether a guest has no disk, notes or lock. */
function isEmpty({ description, lock, config }: GuestDetail): boolean {
  return description === '' && lock === null && config.mounts.length === 0;
}

/** Whether a VM looks as it does during a restore, or after an interrupted one. */
export function isBareVm(detail: GuestDetail): boolean {
  return detail.type === 'qemu' && isEmpty(detail);
}

/** Whether a restore has emptied a VM's config. A VM that boots from the network has no disks either, but an identifier. */
export function isEmptiedVm(detail: GuestDetail | undefined): boolean {
  return detail !== undefined && isBareVm(detail) && detail.macs.length === 0;
}

/** Whether the guest is being restored, or its restore was interrupted. An operator may have unlocked it since. */
export function isHalfRestored(detail: GuestDetail): boolean {
  return detail.lock === 'create' || isEmpty(detail);
}

/**
 * The command that deletes such a copy. A restore writes the config last, so until then no config names the disks,
 * and `pct destroy` alone would leave them.
 */
export function destroyPartialCopyStep(guest: GuestRef): Step {
  return guestStep(guest, 'destroy', '--destroy-unreferenced-disks 1');
}

/**
 * How an operator deletes such a copy. `isOwnVmid`: other disks with that vmid may contain data that exists nowhere
 * else.
 */
export function deletionAdvice(detail: GuestDetail, isOwnVmid: boolean): Advice {
  const unlock = detail.lock === null ? [] : [guestStep(detail, 'unlock')];
  const line = chained([
    ...unlock,
    isOwnVmid ? guestStep(detail, 'destroy') : destroyPartialCopyStep(detail),
  ]);
  const cost = isOwnVmid
    ? ` (this also deletes the permissions and pool membership of ${guestLabel(detail)})`
    : '';
  return advice`if no restore is still running, log in to ${detail.node} and run ${forNode(detail.node, line)}${cost}`;
}
