/** Guests for which only the running state can be checked. */

import type { ProtectedGuest } from './inventory.ts';

/**
 * Whether the guest passes its checks as soon as it runs. A service that hangs, or that does not recover after a
 * failover, then goes unnoticed.
 */
export function hasOnlyStatusCheck({ checks, require }: Pick<ProtectedGuest, 'checks' | 'require'>): boolean {
  const runs = checks.filter(({ kind }) => kind === 'runs').length;
  return runs > 0 && (require === 'any' || runs === checks.length);
}

/** Whether the checks pass as long as the guest's OS runs, as it does for most of a shutdown. */
export function passesWithoutService({
  checks,
  require,
}: Pick<ProtectedGuest, 'checks' | 'require'>): boolean {
  const ofSystem = checks.filter(({ kind }) => kind === 'runs' || kind === 'ping' || kind === 'agent').length;
  return ofSystem > 0 && (require === 'any' || ofSystem === checks.length);
}

/** Describes this in messages. */
export const STATUS_ONLY_TEXT = 'only the guest status is checked, not its service';
