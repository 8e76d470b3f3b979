/** What the owner allows ProxWarden to do unattended. `failover.auto` alone is the consent to moves. */

import type { ProtectedGuest } from './inventory.ts';

type Consent = Pick<ProtectedGuest['failover'], 'auto' | 'autoRestart'>;

/** Whether a failed guest may be started or restarted on its own node. */
export function mayRestart({ auto, autoRestart }: Consent): boolean {
  return auto || autoRestart;
}

/** Whether that is allowed, but a move is not. */
export function mayOnlyRestart({ auto, autoRestart }: Consent): boolean {
  return autoRestart && !auto;
}
