/** How long a started copy has to pass its checks. */

import { MINUTE_MS } from '../../util/units.ts';
import type { ProtectedGuest } from './inventory.ts';

export const DEFAULT_VERIFY_MS = 2 * MINUTE_MS;
/** Its first boot checks the file systems, on a disk that the next restore keeps busy. */
const RESTORED_VM_MS = 10 * MINUTE_MS;

export function verifyLimitMs({ failover }: ProtectedGuest, isRestoredVm: boolean): number {
  const isDefault = failover.verifyMs === DEFAULT_VERIFY_MS && failover.isVerifySet !== true;
  return isRestoredVm && isDefault ? RESTORED_VM_MS : failover.verifyMs;
}
