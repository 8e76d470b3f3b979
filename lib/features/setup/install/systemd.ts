/** The units' names, and the detection of systemd as the running init system. */

import { existsSync } from 'node:fs';

export const SERVICE_UNIT = 'proxwarden.service';
export const TIMER_UNIT = 'proxwarden.timer';

export function isSystemdRunning(): boolean {
  return existsSync('/run/systemd/system');
}
