/**
 * Determines how a smart plug behaves when mains power returns after an outage. Only Shelly and Tasmota report this.
 */
import * as z from 'zod';
import type { FenceConfig } from '../model/inventory/fence.ts';
import { switchesPower } from '../model/inventory/fence.ts';
import { plainText } from '../util/text.ts';
import { createPlug, type HttpFence, type PlugRuntime } from './plug.ts';

const Settings = z.record(z.string(), z.unknown());

/** "Restore last state" and "always off", as Shelly and Tasmota call them. */
const STAYS_OFF_VALUES = ['restore_last', 'last', '3', 'off', '0', 'OFF'];

interface PowerOnSetting {
  readonly url: string;
  readonly field: string;
  /** Values that may power the node on although it had been switched off. */
  readonly powerOnValues: readonly string[];
}

/** https://shelly-api-docs.shelly.cloud, https://tasmota.github.io/docs/PowerOnState */
function powerOnSettingOf({ device, status }: HttpFence): PowerOnSetting | null {
  const url = new URL(status.url);
  if (device === 'tasmota') {
    url.searchParams.set('cmnd', 'PowerOnState');
    return { url: url.href, field: 'PowerOnState', powerOnValues: ['1', '2', '4', '5', 'ON', 'TOGGLE'] };
  }
  if (device !== 'shelly') return null;
  const isGen2 = url.pathname.startsWith('/rpc/');
  url.pathname = isGen2 ? '/rpc/Switch.GetConfig' : `/settings${url.pathname}`;
  return isGen2
    ? { url: url.href, field: 'initial_state', powerOnValues: ['on', 'match_input'] }
    : { url: url.href, field: 'default_state', powerOnValues: ['on', 'switch'] };
}

export interface PowerOnBehavior {
  /** The settings (`shelly: initial_state=on`) with which plugs power a node on automatically. */
  readonly powerOnSettings: string[];
  /** Every device has reported a setting with which it stays off if it was off. */
  readonly staysOff: boolean;
}

/** Rejects only when `signal` aborts. */
export async function readPowerOnBehavior(
  fences: readonly FenceConfig[],
  runtime: PlugRuntime,
  signal: AbortSignal | undefined,
): Promise<PowerOnBehavior> {
  const devices = fences
    .filter(switchesPower)
    .flatMap((fence) => (fence.driver === 'all' ? fence.of : [fence]));
  const found = await Promise.all(
    devices.map(async (plug) => {
      const setting = plug.driver === 'http' ? powerOnSettingOf(plug) : null;
      if (plug.driver !== 'http' || setting === null) return null;
      try {
        const text = await createPlug(plug, runtime).call({ url: setting.url, method: 'GET' }, signal);
        const value = String(Settings.parse(JSON.parse(text))[setting.field]);
        return {
          text: `${plug.device ?? 'http'}: ${setting.field}=${plainText(value)}`,
          powersOn: setting.powerOnValues.includes(value),
          staysOff: STAYS_OFF_VALUES.includes(value),
        };
      } catch (error) {
        // A plug that does not respond is reported in a separate finding.
        if (signal?.aborted === true) throw error;
        return null;
      }
    }),
  );
  return {
    powerOnSettings: found.flatMap((read) => (read?.powersOn === true ? [read.text] : [])),
    staysOff: found.every((read) => read?.staysOff === true),
  };
}
