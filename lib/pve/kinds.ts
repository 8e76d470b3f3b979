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

type Resources = Awaited<ReturnType<PveApi['resources']>>;

export interface GuestKindCache {
  /** Reads the cluster's list, and remembers the kinds in it. */
  readonly resources: PveApi['resources'];
  /** The last list; null: none has been read. */
  readonly last: () => Resources | null;
  /** Whether that list has no statistics of a node that is not offline. */
  readonly lacksStatistics: (node: string) => boolean;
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

/** A pvestatd that is restarted beside a hung mount reports its node once, but no storage. */
export function isUnreported({ nodes, storages }: Resources, node: string): boolean {
  const status = nodes.find(({ name }) => name === node)?.status;
  const own = storages.filter((each) => each.node === node);
  return (
    status === 'unknown' ||
    (status === 'online' && own.length > 0 && own.every(({ total }) => total === null))
  );
}

export function createGuestKindCache(
  { read }: Pick<EndpointRotation, 'read'>,
  presence: GuestPresence,
): GuestKindCache {
  const kinds = new Map<number, GuestKind>();
  let last: Resources | null = null;

  async function resources(options?: CallOptions): ReturnType<PveApi['resources']> {
    const call = getCall('reading the cluster’s resources', null, '/cluster/resources');
    const found = await presence.list(async () => resourcesFrom(await read(call, ResourcesReply, options)));
    for (const { vmid, type } of [...found.guests, ...found.sentinels]) kinds.set(vmid, type);
    last = found;
    return found;
  }

  return {
    resources,
    last: () => last,
    lacksStatistics: (node) => last !== null && isUnreported(last, node),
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
