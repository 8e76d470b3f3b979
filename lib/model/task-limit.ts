/** The time limits for work whose duration depends on the size of a guest. */

import { HOUR_MS } from '../util/units.ts';

/** How long a Proxmox task may go without progress, unless the inventory sets a limit. */
export const TASK_LIMIT_MS = 4 * HOUR_MS;

/** Bytes per millisecond of a hard disk that has other work too. */
const SLOW_RATE = 25_000;

/** The limit for work on that many bytes that shows no progress: at least `minMs`. */
export function limitForSize(minMs: number, bytes: number | null | undefined): number {
  return Math.max(minMs, Math.ceil((bytes ?? 0) / SLOW_RATE / 60_000) * 60_000);
}
