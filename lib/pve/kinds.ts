/** Remembers which vmid is a container and which a virtual machine, since their calls differ in the path. */

import type { GuestKind } from '../model/cluster/guest-kind.ts';
import type { PveApi } from './api.ts';
import { getCall } from './calls.ts';
import type { EndpointRotation } from './http/endpoint-rotation.ts';
import { isConfigMissing } from './http/failure.ts';
import type { CallOptions } from './http/transport.ts';
import type { GuestPresence } from './presence.ts';
import { ResourcesReply } from './replies/schemas.ts';
import { resourcesFrom } from './resources/cluster.ts';

export interface GuestKindCache {
  /** Reads the cluster's list, and remembers the kinds in it. */
  readonly resources: PveApi['resources'];
  /** The kind by the last list, or by a restore; undefined: neither has named the vmid. */
  readonly of: (vmid: number) => GuestKind | undefined;
  /** Records a guest that is being created. */
  readonly set: (vmid: number, type: GuestKind) => void;
  /** Records a guest that is being deleted. */
  readonly forget: (vmid: number) => void;
  /**
   * Makes a call with the guest's kind. A guest that no list has named yet is first tried as a container. Only if its
   * node has no such container, in which case nothing was changed, is the list read.
   */
  readonly withKind: <T>(
    vmid: number,
    options: CallOptions | undefined,
    action: (guest: { readonly vmid: number; readonly type: GuestKind }) => Promise<T>,
  ) => Promise<T>;
}

export function createGuestKindCache(
  { read }: Pick<EndpointRotation, 'read'>,
  presence: GuestPresence,
): GuestKindCache {
  const kinds = new Map<number, GuestKind>();

  async function resources(options?: CallOptions): ReturnType<PveApi['resources']> {
    const call = getCall('reading the cluster’s resources', null, '/cluster/resources');
    const found = await presence.list(async () => resourcesFrom(await read(call, ResourcesReply, options)));
    for (const { vmid, type } of [...found.guests, ...found.sentinels]) kinds.set(vmid, type);
    return found;
  }

  return {
    resources,
    of: (vmid) => kinds.get(vmid),
    set(vmid, type) {
      kinds.set(vmid, type);
      presence.set(vmid, true);
    },
    forget: (vmid) => presence.set(vmid, false),
    withKind: (vmid, options, action) =>
      presence.request(vmid, async () => {
        const type = kinds.get(vmid);
        try {
          return await action({ vmid, type: type ?? 'lxc' });
        } catch (error) {
          const isKnown = type !== undefined || (kinds.size > 0 && ![...kinds.values()].includes('qemu'));
          if (isKnown || !isConfigMissing(error)) throw error;
          await resources(options);
          if (kinds.get(vmid) !== 'qemu') throw error;
          return action({ vmid, type: 'qemu' });
        }
      }),
  };
}
