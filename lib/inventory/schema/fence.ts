/** The fences that can prove a node off, as they are written in the inventory. */

import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { MANUAL_VALID_MS, type FenceConfig, type SwitchConfig } from '../../model/inventory/fence.ts';
import { DAY_MS } from '../../util/units.ts';
import { agent } from './fence-agent.ts';
import { shelly, tasmota } from './fence-plugs.ts';
import * as f from './fields.ts';
import { serverTls, tls, tlsForUrl } from './tls.ts';

const HTTP_TIMEOUT_MS = 10_000;

const timeout = f.duration({ maxMs: 600_000 }).optional();

/** Headers that every request sets automatically. Overriding them would break the request. */
const headerName = f
  .text(/^[A-Za-z0-9-]{1,100}$/, 'a header name', 'X-Api-Key')
  .regex(/^(?!(host|connection|content-.*|transfer-encoding|upgrade|expect|keep-alive)$)/i, {
    error: f.issueMessage('is set by ProxWarden', 'remove the header'),
  });

const http = f
  .strict({
    off: f.httpCall.describe('The request that powers the node off.'),
    status: f.httpStatusCall.describe('The request that reads the power state.'),
    on: f.httpCall.optional().describe('The request that powers the node on, for `proxwarden fence on`.'),
    auth: z.enum(['basic', 'digest']).optional().describe('HTTP authentication scheme. Default basic.'),
    user: z.string().min(1).max(200).optional().describe('User for HTTP authentication.'),
    password: f.secretRef.optional().describe('Reference to the user’s password.'),
    token: f.secretRef.optional().describe('Reference to a bearer token, for example for Home Assistant.'),
    headers: z
      .record(headerName, f.secretRef)
      .optional()
      .describe('Other secret headers, each as env:NAME or file:PATH.')
      .meta({ written: [{ 'X-Api-Key': 'env:PLUG_KEY' }] }),
    tls: serverTls,
    timeout: timeout.describe('Timeout per request. Default 10s.'),
  })
  .transform(({ timeout: timeoutMs, tls: how, ...given }, context): SwitchConfig => {
    if (given.token !== undefined && (given.user !== undefined || given.password !== undefined))
      return f.refuse(
        context,
        'cannot be combined with user or password',
        'keep either token, or user and password',
        ['token'],
      );
    const plain = [given.off, given.status, given.on].find((call) => call?.url.startsWith('http:') === true);
    return {
      driver: 'http',
      ...given,
      ...tlsForUrl((plain ?? given.status).url, how, context),
      timeoutMs: timeoutMs ?? HTTP_TIMEOUT_MS,
    };
  });

const controller = f.httpUrl.transform((value, context): string => {
  const url = new URL(value);
  if (url.protocol === 'https:' && url.pathname === '/' && url.search === '') return url.origin;
  return f.refuse(context, 'is not the URL of a management controller', 'write https://host without a path');
});

const redfish = f
  .strict({
    url: controller
      .describe('https URL of the management controller.')
      .meta({ written: ['https://10.0.0.9'] }),
    system: z
      .string()
      .min(1)
      .max(200)
      .optional()
      .describe('ID of the machine under /redfish/v1/Systems. Default: the only system.'),
    user: z.string().min(1).max(200).describe('User name. The Operator role is sufficient.'),
    password: f.secretRef.describe('Reference to the user’s password.'),
    tls: tls.optional().describe('Certificate verification. Default: the system’s CAs.'),
    timeout: timeout.describe('Timeout per request. Default 10s.'),
  })
  .transform(({ url, system, user, password, tls: how, timeout: timeoutMs }): SwitchConfig => ({
    driver: 'redfish',
    url,
    user,
    password,
    tls: how ?? { kind: 'system' },
    timeoutMs: timeoutMs ?? HTTP_TIMEOUT_MS,
    ...(system === undefined ? {} : { system }),
  }));

const manual = f
  .strict({
    valid: f
      .duration({ maxMs: DAY_MS })
      .optional()
      .describe('How long a confirmation is valid. If unset, its own recovery extends it to 4h. Default 30m.')
      .meta({ written: ['30m'] }),
  })
  .transform(({ valid }): FenceConfig =>
    valid === undefined
      ? { driver: 'manual', validMs: MANUAL_VALID_MS }
      : { driver: 'manual', validMs: valid, hasOwnValidity: true },
  );

const switchShape = {
  http: http.optional().describe('Any plug with an HTTP API.'),
  shelly: shelly.optional().describe('A Shelly plug or relay.'),
  tasmota: tasmota.optional().describe('A Tasmota plug or relay.'),
  agent: agent.optional().describe('A ClusterLabs fence agent, for IPMI, PDUs and other devices.'),
  redfish: redfish.optional().describe('A Redfish management controller, such as iDRAC, iLO or XCC.'),
};

/** Makes sure that a mapping names only one driver. */
function singleDriver<T>(
  given: Readonly<Record<string, T | undefined>>,
  names: readonly string[],
  context: Parameters<typeof f.refuse>[0],
): T {
  const [only, second] = Object.values(given).filter((value) => value !== undefined);
  if (only !== undefined && second === undefined) return only;
  return f.refuse(
    context,
    'must have exactly one fence driver',
    `set one of ${names.join(', ')} per list entry`,
  );
}

/** A list of drivers that all have to be off. */
const all = z
  .array(
    f
      .strict(switchShape)
      .transform((given, context) => singleDriver(given, Object.keys(switchShape), context)),
  )
  .min(2)
  .max(8)
  .transform((of, context): FenceConfig => {
    const duplicateIndex = of.findIndex((candidate, index) =>
      of.slice(0, index).some((other) => isDeepStrictEqual(candidate, other)),
    );
    return duplicateIndex < 0
      ? { driver: 'all', of }
      : f.refuse(context, 'repeats an earlier fence device', 'list a separate device for each power supply', [
          duplicateIndex,
        ]);
  });

const fenceShape = {
  ...switchShape,
  all: all
    .optional()
    .describe('One device per power supply. The node is fenced only when all of them report off.'),
  manual: manual
    .optional()
    .describe('You confirm that the node is off when `proxwarden failover --node NODE` asks.'),
};

/** Drivers without options. */
const SIMPLE_DRIVERS = ['ha-watchdog', 'pve', 'ssh'] as const;

/** A fence driver: a word, or a mapping with the name of one. */
export const fence = z.union([
  // Not an enum, since its issue would not distinguish a wrong word from a mapping.
  z
    .string()
    .meta({ enum: ['manual', ...SIMPLE_DRIVERS] })
    .transform((value, context): FenceConfig => {
      if (value === 'manual') return { driver: 'manual', validMs: MANUAL_VALID_MS };
      const simpleDriver = SIMPLE_DRIVERS.find((driver) => driver === value);
      if (simpleDriver !== undefined) return { driver: simpleDriver };
      return f.refuse(
        context,
        'is not a fence driver',
        `use manual, ${SIMPLE_DRIVERS.join(', ')}, or a mapping with ${Object.keys(fenceShape).slice(0, -1).join(', ')}`,
      );
    }),
  f
    .strict(fenceShape)
    .transform((given, context): FenceConfig =>
      singleDriver<FenceConfig>(given, Object.keys(fenceShape), context),
    ),
]);
