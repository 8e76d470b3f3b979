/** Reads who may set which tags, from the datacenter's options. */

import * as z from 'zod';
import type { TagAccess } from '../../model/cluster/tag-access.ts';
import { getCall } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { CallOptions } from '../http/transport.ts';
import { listOf, omitted } from '../replies/reply.ts';
import { text } from '../replies/scalars.ts';
import { PermissionsReply } from '../replies/schemas.ts';

const tags = omitted(listOf(text), []);

/** Recorded on 9.1. Without Sys.Audit on `/` the response only has the allowed tags. */
export const OptionsReply = z.looseObject({
  'allowed-tags': tags,
  'registered-tags': tags,
  'user-tag-access': omitted(
    z.looseObject({
      'user-allow': omitted(z.enum(['free', 'existing', 'list', 'none']), 'free'),
      'user-allow-list': tags,
    }),
  ),
});

/** Throws PveError. */
export async function readTagAccess(
  { read }: Pick<EndpointRotation, 'read'>,
  options?: CallOptions,
): Promise<TagAccess> {
  const call = getCall('reading the tag permissions', null, '/cluster/options');
  const reply = await read(call, OptionsReply, options);
  const { 'user-allow': allow = 'free', 'user-allow-list': list = [] } = reply['user-tag-access'] ?? {};
  const registered = reply['registered-tags'];
  // In other cases it doesn't matter who is an administrator.
  const isOpen = allow === 'free' && registered.length === 0;
  const held = isOpen
    ? {}
    : await read(
        getCall('reading the token’s privileges', null, '/access/permissions'),
        PermissionsReply,
        options,
      );
  return {
    registered,
    allow,
    list,
    allowed: reply['allowed-tags'],
    administrator: held['/']?.['Sys.Modify'] !== undefined,
  };
}
