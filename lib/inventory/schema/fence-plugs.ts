/** Shorthands for known smart plugs: each expands to the same fence as a full `http:` entry. */

import * as z from 'zod';
import type { HttpCall, SwitchConfig } from '../../model/inventory/fence.ts';
import type { SecretRef } from '../../model/inventory/references.ts';
import * as f from './fields.ts';
import { tls } from './tls.ts';

type Plug = Extract<SwitchConfig, { driver: 'http' }>;

const DEFAULT_TIMEOUT_MS = 10_000;

const host = z
  .string()
  .max(260)
  .regex(/^(\[[0-9A-Fa-f:.]+\]|[0-9A-Za-z]([0-9A-Za-z.-]*[0-9A-Za-z])?)(:[0-9]{1,5})?$/, {
    error: f.issueMessage('must be an address or host name, with an optional port', 'for example 10.0.0.71'),
  });

const common = {
  host: host.describe('Address of the plug, with an optional port.').meta({ written: ['10.0.0.71'] }),
  password: f.secretRef.optional().describe('Reference to the plug’s password, if it has one.'),
  timeout: f.duration({ maxMs: 600_000 }).optional().describe('Timeout per request. Default 10s.'),
};

function get(origin: string, path: string): HttpCall {
  return { url: `${origin}${path}`, method: 'GET' };
}

function login(user: string, password: SecretRef | undefined): Pick<Plug, 'user' | 'password'> {
  return password === undefined ? {} : { user, password };
}

/**
 * Gen1: Shelly's REST API and basic authentication. Gen2 and later: its RPC and digest authentication, always as
 * `admin`.
 */
export const shelly = f
  .strict({
    ...common,
    gen: f
      .count(1, 9)
      .describe('Device generation: 1 (Plug S), 2 (Plus), 3 or 4. `http://HOST/shelly` shows it.'),
    relay: f.count(0, 15).optional().describe('Relay number, starting at 0. Default 0.'),
    user: z.string().min(1).max(200).optional().describe('User name (generation 1 only). Default admin.'),
    tls: tls
      .optional()
      .describe('Uses HTTPS instead of HTTP, with this certificate verification. New devices need it.'),
  })
  .transform(({ host: address, gen, relay = 0, user, password, timeout, tls: how }, context): Plug => {
    const at = `${how === undefined ? 'http' : 'https'}://${address}`;
    const base = {
      driver: 'http',
      device: 'shelly',
      ...(how && { tls: how }),
      timeoutMs: timeout ?? DEFAULT_TIMEOUT_MS,
    } as const;
    if (gen === 1)
      return {
        ...base,
        ...login(user ?? 'admin', password),
        off: get(at, `/relay/${relay}?turn=off`),
        on: get(at, `/relay/${relay}?turn=on`),
        status: { ...get(at, `/relay/${relay}`), field: 'ison', off: false },
      };
    if (user !== undefined)
      return f.refuse(context, 'is always admin on generation 2 and later', 'remove user', ['user']);
    return {
      ...base,
      ...login('admin', password),
      auth: 'digest',
      off: get(at, `/rpc/Switch.Set?id=${relay}&on=false`),
      on: get(at, `/rpc/Switch.Set?id=${relay}&on=true`),
      status: { ...get(at, `/rpc/Switch.GetStatus?id=${relay}`), field: 'output', off: false },
    };
  });

/** Tasmota's commands over HTTP. Its web password is taken as basic authentication (from 9.x on). */
export const tasmota = f
  .strict({
    ...common,
    relay: f.count(1, 32).optional().describe('Relay number on a device with several relays, starting at 1.'),
  })
  .transform(({ host: address, relay, password, timeout }): Plug => {
    const at = `http://${address}`;
    const power = `Power${relay ?? ''}`;
    return {
      driver: 'http',
      device: 'tasmota',
      timeoutMs: timeout ?? DEFAULT_TIMEOUT_MS,
      ...login('admin', password),
      off: get(at, `/cm?cmnd=${power}%20Off`),
      on: get(at, `/cm?cmnd=${power}%20On`),
      status: { ...get(at, `/cm?cmnd=${power}`), field: power.toUpperCase(), off: 'OFF' },
    };
  });
