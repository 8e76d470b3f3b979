/** The alert about a guest that passes its checks only with a long timeout. Pure. */

import type { RunResult } from '../../../act/check-and-failover.ts';
import { currentSlowness, PATIENCE_MS, slownessText } from '../../../decide/health/slow.ts';
import { isLeftToPeer } from '../../../decide/mutual/instances.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { HOUR_MS } from '../../../util/units.ts';
import type { Alert } from '../facts/notices.ts';

/** The alert stays open this long, so that a guest that is slow during each nightly backup is reported once. */
const OPEN_MS = 25 * HOUR_MS;
const TIMEOUT_STEP_MS = 5_000;

export function slowAlerts(
  { state: { containers }, decisions }: RunResult,
  { guests }: Inventory,
  now: number,
): Alert[] {
  const ofPeer = new Set(decisions.filter(isLeftToPeer).map(({ container }) => container));
  return Object.values(guests).flatMap(({ name, file, line, serviceGraceMs }): Alert[] => {
    const slow = containers[name]?.recheck?.slow;
    if (slow === undefined || ofPeer.has(name) || Math.abs(now - slow.at) > OPEN_MS) return [];
    // A shorter failure is not reported either.
    const isDue =
      currentSlowness(containers[name], now) !== undefined && slow.at - slow.since >= serviceGraceMs;
    const timeoutMs = Math.min(
      Math.ceil((2 * slow.ms) / TIMEOUT_STEP_MS) * TIMEOUT_STEP_MS,
      Math.max(PATIENCE_MS, slow.ms + TIMEOUT_STEP_MS),
    );
    return [
      {
        key: `slow ${name}`,
        container: name,
        text: slownessText(slow),
        next: `if that is normal, set \`timeout: ${Math.ceil(timeoutMs / 1000)}s\` for that check (${file}:${line}); otherwise find out what slows ${name} down`,
        delayMs: isDue ? 0 : Infinity,
        reminderMs: Infinity,
      },
    ];
  });
}
