/** Tells systemd about units that were added or removed, but only if it runs this machine. */
import { existsSync } from 'node:fs';

export const TIMER_UNIT = 'proxwarden.timer';

export function isSystemdRunning(): boolean {
  return existsSync('/run/systemd/system');
}
