/** Finds out how a smart plug behaves when the mains comes back after a power cut. Only Shelly and Tasmota tell. */
import * as z from 'zod';
import type { FenceConfig } from '../../../model/inventory/fence.ts';
import { switchesPower } from '../../../model/inventory/fence.ts';
import { plainText } from '../../../util/text.ts';
import { createPlug, type HttpFence, type PlugRuntime } from '../../../fence/plug.ts';

const Settings = z.record(z.string(), z.unknown());

interface PowerOnSetting {
  readonly url: string;
  readonly field: string;
  /** Values that may give the node power although it had been switched off. */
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

/**
 * The settings (`shelly: initial_state=on`) with which plugs give a node power by themselves. Plugs that don't tell are left
 * out. Rejects only when `signal` aborts.
 */
export async function plugsThatPowerOnAfterOutage(
  fences: readonly FenceConfig[],
  runtime: PlugRuntime,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const plugs = fences
    .filter(switchesPower)
    .flatMap((fence) => (fence.driver === 'all' ? fence.of : [fence]))
    .filter((fence) => fence.driver === 'http');
  const found = await Promise.all(
    plugs.map(async (plug) => {
      const setting = powerOnSettingOf(plug);
      if (setting === null) return [];
      try {
        const text = await createPlug(plug, runtime).call({ url: setting.url, method: 'GET' }, signal);
        const value = String(Settings.parse(JSON.parse(text))[setting.field]);
        return setting.powerOnValues.includes(value)
          ? [`${plug.device ?? 'http'}: ${setting.field}=${plainText(value)}`]
          : [];
      } catch (error) {
        // A silent plug has a finding of its own.
        if (signal?.aborted === true) throw error;
        return [];
      }
    }),
  );
  return found.flat();
}
