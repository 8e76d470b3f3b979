/** Determines whether a smart plug stays off once it was switched off. Only Shelly and Tasmota report this. */

import * as z from 'zod';
import type { FenceConfig, PowerOnSetting } from '../model/inventory/fence.ts';
import { switchesPower } from '../model/inventory/fence.ts';
import { plainText } from '../util/text.ts';
import { createPlug, type HttpFence, type PlugRuntime } from './plug.ts';

const Settings = z.record(z.string(), z.unknown());
type Read = (url: URL) => Promise<z.infer<typeof Settings>>;

/** "Restore last state" and "always off", as Shelly and Tasmota call them. */
const STAYS_OFF_VALUES = ['restore_last', 'last', '3', 'off', '0', 'OFF'];

interface PlugSettings {
  readonly settings: PowerOnSetting[];
  /** Every device has reported settings with which it stays off if it was off. */
  readonly staysOff: boolean;
}

/** https://shelly-api-docs.shelly.cloud */
async function readShelly(url: URL, read: Read): Promise<PlugSettings> {
  const isGen2 = url.pathname.startsWith('/rpc/');
  url.pathname = isGen2 ? '/rpc/Switch.GetConfig' : `/settings${url.pathname}`;
  const config = await read(url);
  const field = isGen2 ? 'initial_state' : 'default_state';
  const value = String(config[field]);
  // The first generation has seconds here, and later ones a flag.
  const timer = config['auto_on'];
  const settings = [
    ...settingIf(['on', 'match_input', 'switch'].includes(value), 'outage', `shelly: ${field}=${value}`),
    ...settingIf(Number(timer) > 0, 'timer', `shelly: auto_on=${String(timer)}`),
  ];
  return { settings, staysOff: settings.length === 0 && STAYS_OFF_VALUES.includes(value) };
}

/** https://tasmota.github.io/docs/PowerOnState */
async function readTasmota(url: URL, read: Read): Promise<PlugSettings> {
  const valueOf = async (command: string): Promise<string> => {
    url.searchParams.set('cmnd', command);
    return String((await read(url))[command]);
  };
  const state = await valueOf('PowerOnState');
  // Without SetOption0 the relay's state is not saved, so the "last state" is an older one.
  const saves = state === '3' ? await valueOf('SetOption0') : 'ON';
  const text = `tasmota: PowerOnState=${state}`;
  const settings = [
    ...settingIf(['1', '2', '4', 'ON', 'TOGGLE'].includes(state), 'outage', text),
    // This value inverts PulseTime, which then switches the relay on.
    ...settingIf(state === '5', 'timer', text),
    ...settingIf(['OFF', '0'].includes(saves), 'outage', `tasmota: SetOption0=${saves}`),
  ];
  return { settings, staysOff: STAYS_OFF_VALUES.includes(state) && ['ON', '1'].includes(saves) };
}

function settingIf(applies: boolean, cause: PowerOnSetting['cause'], text: string): PowerOnSetting[] {
  return applies ? [{ cause, text: plainText(text) }] : [];
}

/** Null: the device does not report its settings. */
async function readDevice(
  plug: HttpFence,
  runtime: PlugRuntime,
  signal: AbortSignal | undefined,
): Promise<PlugSettings | null> {
  if (plug.device === undefined) return null;
  const { call } = createPlug(plug, runtime);
  const read: Read = async ({ href }) =>
    Settings.parse(JSON.parse(await call({ url: href, method: 'GET' }, signal)));
  try {
    return await (plug.device === 'shelly' ? readShelly : readTasmota)(new URL(plug.status.url), read);
  } catch (error) {
    // A plug that does not respond is reported in a separate finding.
    if (signal?.aborted === true) throw error;
    return null;
  }
}

/** Rejects only when `signal` aborts. */
export async function readPlugSettings(
  fences: readonly FenceConfig[],
  runtime: PlugRuntime,
  signal: AbortSignal | undefined,
): Promise<PlugSettings> {
  const devices = fences
    .filter(switchesPower)
    .flatMap((fence) => (fence.driver === 'all' ? fence.of : [fence]));
  const found = await Promise.all(
    devices.map(async (plug) => (plug.driver === 'http' ? readDevice(plug, runtime, signal) : null)),
  );
  return {
    settings: found.flatMap((read) => read?.settings ?? []),
    staysOff: found.every((read) => read?.staysOff === true),
  };
}

/** The same, as the daily check of a pair stores it. */
export async function readPowerOnBehavior(
  ...given: Parameters<typeof readPlugSettings>
): Promise<{ readonly powerOnSettings: string[]; readonly staysOff: boolean }> {
  const { settings, staysOff } = await readPlugSettings(...given);
  return { powerOnSettings: settings.map(({ text }) => text), staysOff };
}
