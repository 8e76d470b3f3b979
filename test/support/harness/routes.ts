/** The runner's route to a host, and whether the guests on that route work: name server, router, and the host itself. */

import { isIP } from 'node:net';
import { macOf } from '../../../lib/lab/build.ts';
import type { LabControl } from '../../../lib/lab/types.ts';
import type { HostRoute } from '../../../lib/model/runtime.ts';
import { isPublic } from '../../../lib/util/address.ts';
import { Links, type Destination } from './links.ts';
import type { WorldFile } from './world.ts';

/** The address of a backup server to which the world gives none. */
const LAB_SERVER = '10.0.0.9';

export interface Topology {
  /** The guest that is the only way to the internet. */
  readonly router?: string | undefined;
  /** The address of the runner's name server. */
  readonly nameServer?: string | undefined;
  /** The addresses of the names that the name server knows. */
  readonly names?: Readonly<Record<string, string>>;
  /** The guests that serve something, by address. */
  readonly guestsAt?: ReadonlyMap<string, { readonly name: string; readonly mac: string }>;
  /** The links of stand-alone nodes that run ProxWarden. */
  readonly links?: Links | undefined;
}

export function topologyOf({ router, nameServer, names, others, ...first }: WorldFile): Topology {
  const guestsAt = new Map(
    [first, ...Object.values(others)].flatMap(({ containers, vms }, net) =>
      [...containers, ...vms].flatMap(({ name, vmid, serves }) =>
        serves.map(({ host }) => [host, { name, mac: macOf(net * 1_000_000 + vmid).toUpperCase() }] as const),
      ),
    ),
  );
  return { router, nameServer, names, guestsAt };
}

/** What the runner's machine knows about its route to a host. */
export function routeTo(host: string, { router, nameServer, names, guestsAt }: Topology): HostRoute {
  const isName = isIP(host) === 0;
  const address = isName ? (names?.[host] ?? (host.endsWith('.lab') ? LAB_SERVER : null)) : host;
  const isRouted = router !== undefined && address !== null && isPublic(address);
  return {
    address,
    mac: guestsAt?.get(address ?? '')?.mac ?? null,
    nameServers: isName && nameServer !== undefined ? [nameServer] : [],
    gateway: isRouted ? ([...(guestsAt ?? [])].find(([, { name }]) => name === router)?.[0] ?? null) : null,
  };
}

/** The address of a host; null: its name server or the router in front of it is a guest that doesn't work. */
export function resolve(
  host: string,
  labs: readonly LabControl[],
  topology: Topology,
  from: string | null,
): string | null {
  const { address, nameServers, gateway } = routeTo(host, topology);
  const needed = [...nameServers, ...(gateway === null ? [] : [gateway])];
  return needed.every((each) => responds(each, labs, topology, { from, what: 'canaries' }))
    ? (address ?? host)
    : null;
}

/** Whether a request gets to a host. Machines that are not guests always respond; `what` is their kind. */
export function responds(
  host: string,
  labs: readonly LabControl[],
  topology: Topology,
  { from, what }: { readonly from: string | null; readonly what: 'canaries' | 'plugs' | 'alerts' },
): boolean {
  const address = resolve(host, labs, topology, from);
  if (address === null) return false;
  if (topology.guestsAt?.has(address) !== true) return passes(from, { what }, labs, topology);
  return labs
    .flatMap((lab) => lab.running())
    .some(
      ({ node, services }) =>
        services.some((service) => service.host === address && service.up) &&
        passes(from, { what: 'guests', node }, labs, topology),
    );
}

/** Whether no fault of a node's links is in the way. `from`: the runner's node, if it is on one. */
export function passes(
  from: string | null,
  to: Destination,
  labs: readonly LabControl[],
  { links }: Topology,
): boolean {
  return from === null || (links ?? new Links()).passes(from, to, labs);
}
