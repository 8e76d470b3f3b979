/** Reads the restrictions on new vmids and tokens from the datacenter's options (Proxmox's source; unmeasured). */

import * as z from 'zod';
import type { Policies } from '../../model/cluster/policies.ts';
import { getCall } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { CallOptions } from '../http/transport.ts';
import { omitted } from '../replies/reply.ts';
import { flag, integer } from '../replies/scalars.ts';

const PoliciesReply = z.looseObject({
  'next-id': omitted(
    z.looseObject({
      enforce: omitted(flag),
      lower: omitted(integer, 100),
      upper: omitted(integer, 1_000_000),
    }),
  ),
  'token-policy': omitted(
    z.looseObject({
      'require-expiry': omitted(flag),
      'max-lifetime': omitted(integer),
      'require-privilege-separation': omitted(flag),
      'disallow-expiry-extension': omitted(flag),
    }),
  ),
});

/** Throws PveError. */
export async function readPolicies(
  { read }: Pick<EndpointRotation, 'read'>,
  options?: CallOptions,
): Promise<Policies> {
  const call = getCall('reading the datacenter options', null, '/cluster/options');
  const { 'next-id': ids, 'token-policy': token } = await read(call, PoliciesReply, options);
  const lifetime = token?.['max-lifetime'];
  return {
    vmids: ids?.enforce === true ? { lower: ids.lower, upper: ids.upper } : null,
    token: {
      requiresExpiry: token?.['require-expiry'] === true,
      maxLifetimeMs: lifetime === undefined ? null : lifetime * 1000,
      requiresSeparation: token?.['require-privilege-separation'] === true,
      forbidsExtension: token?.['disallow-expiry-extension'] === true,
    },
  };
}
