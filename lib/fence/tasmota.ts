/**
 * Sends Tasmota commands over HTTP. Field and state names depend on the device's configuration: a device with one relay
 * reports POWER (POWER1 with SetOption26), one with several POWER1, POWER2 …; the word for off is in StateText1.
 */

import * as z from 'zod';
import { fenceName } from '../model/inventory/fence.ts';
import { FailedError } from '../util/errors.ts';
import { plainText } from '../util/text.ts';
import { createPlug, type HttpFence, type PlugRuntime } from './plug.ts';
import type { PowerSwitch } from './switch.ts';

const TasmotaResponse = z.record(z.string(), z.unknown());

/** A driver for one relay: `config.status.field` is POWER for the only one, else POWER1, POWER2 … */
export function createTasmotaFence(config: HttpFence, runtime: PlugRuntime): PowerSwitch {
  const plug = createPlug(config, runtime);
  const { on } = config;
  const wanted = config.status.field;

  async function sendCommand(command: string | null, signal: AbortSignal | undefined) {
    const url = new URL(config.status.url);
    if (command !== null) url.searchParams.set('cmnd', command);
    return parseResponse(await plug.call({ url: url.href, method: 'GET' }, signal));
  }

  /** The name of the relay's field in the response. */
  async function relayField(
    answer: z.infer<typeof TasmotaResponse>,
    signal: AbortSignal | undefined,
  ): Promise<string> {
    if (typeof answer[wanted] === 'string') return wanted;
    const other = { POWER: 'POWER1', POWER1: 'POWER' }[wanted];
    if (other === undefined || typeof answer[other] !== 'string')
      throw new FailedError(`the response has no field ${wanted}`);
    if (wanted === 'POWER' && Object.hasOwn(await sendCommand('State', signal), 'POWER2'))
      throw new FailedError('the plug has several relays; set `relay` to the one that powers the node');
    return other;
  }

  return {
    name: fenceName(config),
    status: (signal) =>
      plug.status(async (inner) => {
        const answer = await sendCommand(null, inner);
        const field = await relayField(answer, inner);
        const value = String(answer[field]);
        // Firmware without this command uses the default words.
        const { StateText1: off = 'OFF', StateText2: other = 'ON' } = await sendCommand('StateText', inner);
        if (off === other)
          throw new FailedError('the plug uses the same text for on and off (StateText1, StateText2)');
        return { power: value === off ? 'off' : 'on', detail: `${field}=${plainText(value)}` };
      }, signal),
    off: (signal) => plug.command(config.off, signal),
    on: on === undefined ? null : (signal) => plug.command(on, signal),
  };
}

function parseResponse(text: string): z.infer<typeof TasmotaResponse> {
  try {
    return TasmotaResponse.parse(JSON.parse(text));
  } catch (error) {
    throw new FailedError('the response is not from a Tasmota device', { cause: error });
  }
}
