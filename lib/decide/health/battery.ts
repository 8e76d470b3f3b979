/**
 * Remembers which UPSs run on battery. Such a UPS, or the line to it, is what fails next, and then its server says
 * that it has lost the UPS. The UPS's last word counts on for as long as a battery lasts. Pure.
 */
import type { ProbeResult } from '../../model/cluster/observation.ts';
import { formatAgo } from '../../util/units.ts';

const BATTERY_MS = 3_600_000;

/** When UPSs last said that they are on battery (epoch ms), by the canary that asks them. */
export type OnBatteryTimes = Readonly<Record<string, number>>;

/** Whether the UPS's server has answered but has lost contact with the UPS. */
function isUpsUnreachable({ ok, said }: ProbeResult): boolean {
  return ok && said === 'other';
}

/** Returns the canaries' results, completed with the remembered state of lost UPSs. */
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
      reason: `on battery, as it said ${formatAgo(at, now)}; ${result.reason} since`,
    };
  });
}

/** The UPSs to remember as on battery after a look at `now`. */
export function updateOnBatteryTimes(
  canaries: readonly ProbeResult[],
  kept: OnBatteryTimes | undefined,
  now: number,
): Record<string, number> {
  return Object.fromEntries(
    canaries.flatMap((result): [string, number][] => {
      const { probe, ok, onBattery } = result;
      // Silence does not say that the power is back either.
      const before = isUpsUnreachable(result) || !ok ? kept?.[probe] : undefined;
      if (before !== undefined) return now - before < BATTERY_MS ? [[probe, before]] : [];
      return onBattery === true ? [[probe, now]] : [];
    }),
  );
}
