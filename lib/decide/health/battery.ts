/**
 * Tracks which UPSs are on battery. Such a UPS, or the link to it, is likely to fail next, and its server then only
 * reports lost contact. So the last reported status stays valid for as long as a battery lasts. Pure.
 */

import type { ProbeResult } from '../../model/cluster/observation.ts';
import { formatAgo, HOUR_MS } from '../../util/units.ts';

const BATTERY_MS = HOUR_MS;

/** When each UPS last reported being on battery (epoch ms), keyed by the canary that queries it. */
export type OnBatteryTimes = Readonly<Record<string, number>>;

/** Whether the UPS's server responded but has lost contact with the UPS. */
function isUpsUnreachable({ ok, said }: ProbeResult): boolean {
  return ok && said === 'other';
}

/** Returns the canaries' results, with the last known status filled in for unreachable UPSs. */
export function withLastUpsState(
  canaries: readonly ProbeResult[],
  kept: OnBatteryTimes | undefined,
  now: number,
): ProbeResult[] {
  return canaries.map((result) => {
    const at = isUpsUnreachable(result) ? kept?.[result.probe] : undefined;
    if (at === undefined || now - at >= BATTERY_MS || at > now) return result;
    return {
      ...result,
      onBattery: true,
      reason: `on battery (last reported ${formatAgo(at, now)}; now ${result.reason})`,
    };
  });
}

/** The UPSs to record as on battery after a poll at `now`. */
export function updateOnBatteryTimes(
  canaries: readonly ProbeResult[],
  kept: OnBatteryTimes | undefined,
  now: number,
): Record<string, number> {
  return Object.fromEntries(
    canaries.flatMap((result): [string, number][] => {
      const { probe, ok, onBattery } = result;
      // A missing response does not show that mains power is back either.
      const before = isUpsUnreachable(result) || !ok ? kept?.[probe] : undefined;
      if (before !== undefined) return now - before < BATTERY_MS ? [[probe, before]] : [];
      return onBattery === true ? [[probe, now]] : [];
    }),
  );
}
