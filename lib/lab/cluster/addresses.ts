/** Which addresses a node knows, and how a name look-up blocks its API (docs/dev/proxmox.md, “Node failure”). */

import { ApiError } from '../api/http.ts';
import { guestsOf } from '../spec.ts';
import type { World } from '../world.ts';

/** Measured with a guest that is down as the name server. */
const FAILED_LOOKUP_MS = 6_000;

/** A node that has booted without another one has no address for it. */
export function hasAddress({ spec, nodes }: World, viewer: string, name: string): boolean {
  return (
    spec.nameServer === undefined || nodes.get(viewer).met.has(name) || nodes.onlineFor(viewer).has(name)
  );
}

/** Looks up a node's name in one of the API's workers. Returns the error of the call that needed it. */
export async function failedLookup(world: World, viewer: string, name: string): Promise<ApiError> {
  const isDown = isNameServerDown(world);
  if (isDown) {
    const node = world.nodes.get(viewer);
    node.blockedWorkers += 1;
    await world.core.sleep(FAILED_LOOKUP_MS).finally(() => (node.blockedWorkers -= 1));
  }
  const why = isDown ? 'Temporary failure in name resolution' : 'Name or service not known';
  return new ApiError(
    500,
    `hostname lookup '${name}' failed - failed to get address info for: ${name}: ${why}`,
  );
}

function isNameServerDown({ spec, guests }: World): boolean {
  const isServer = ({ host }: { readonly host: string }): boolean => host === spec.nameServer;
  return (
    guestsOf(spec).some(({ services = [] }) => services.some(isServer)) &&
    !guests.running().some(({ services }) => services.some((service) => service.up && isServer(service)))
  );
}
