/** How long a guest with busy disks may fail its checks before it is restarted or powered off automatically. */

import { HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import type { GuestDetail } from '../cluster/observation.ts';
import type { ProtectedGuest } from './inventory.ts';

export const DEFAULT_REBOOT_GRACE_MS = 15 * MINUTE_MS;
/** Windows installs updates during its reboot, and may not boot again if it loses power then. */
const WINDOWS_UPDATE_MS = HOUR_MS;

export type RebootGrace = Pick<ProtectedGuest, 'rebootGraceMs' | 'isRebootGraceSet'>;

export function updateLimitMs(
  { rebootGraceMs, isRebootGraceSet }: RebootGrace,
  { config }: GuestDetail,
): number {
  const isDefault = rebootGraceMs === DEFAULT_REBOOT_GRACE_MS && isRebootGraceSet !== true;
  return isDefault && config.vm?.isWindows === true ? WINDOWS_UPDATE_MS : rebootGraceMs;
}
