/** The timer's unit name, and the detection of systemd as the running init system. */
import { existsSync } from 'node:fs';

export const TIMER_UNIT = 'proxwarden.timer';

export function isSystemdRunning(): boolean {
  return existsSync('/run/systemd/system');
}
