/** Reads which machines a node needs in order to list a storage, or to send an alert. */

import { readSecretHosts } from '../../inventory/notify-hosts.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { ANY_INTERNET_HOST, hostOfChannel } from '../../model/inventory/notify-host.ts';
import { mainTargets } from '../../model/inventory/notify.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { PveReads } from '../../pve/api.ts';
import { readAddresses } from '../../state/alerts/addresses.ts';
import { isPublic } from '../../util/address.ts';
import { orUnknown } from '../../util/errors.ts';
import { getOwn } from '../../util/lists.ts';
import { readRoutes } from '../routes.ts';

interface Reader {
  readonly inventory: Inventory;
  readonly apis: ReadonlyMap<string, PveReads>;
  readonly state: { readonly local: string };
  readonly runtime: Runtime;
  readonly signal: AbortSignal | undefined;
}

interface Failures {
  readonly cluster: string;
  /** Those that could not be listed. */
  readonly storages: readonly string[];
  /** No notification target accepts an alert. */
  readonly isUnheard: boolean;
}

/** The addresses of the servers, of the gateways on the way, and of the name servers of the names that do not resolve. */
export async function readNeededAddresses(
  { inventory, apis, state, runtime, signal }: Reader,
  { cluster, storages, isUnheard }: Failures,
): Promise<string[]> {
  const listing = storages.length === 0 ? undefined : apis.get(cluster)?.survey.storageServers({ signal });
  const servers = (listing && (await orUnknown(listing, signal))) ?? [];
  const [secretHosts, saved] = [readSecretHosts(inventory.notify, runtime.env), readAddresses(state.local)];
  const hosts = [
    ...servers.flatMap(({ storage, server }) => (storages.includes(storage) ? server : [])),
    ...(isUnheard ? mainTargets(inventory.notify.to) : []).flatMap(({ name, via }) => {
      const host = getOwn(secretHosts, name) ?? hostOfChannel(via);
      // With a saved address, an alert needs no name server.
      return host === null ? [] : (getOwn(saved, host)?.address ?? host);
    }),
  ];
  const routes = await readRoutes(hosts, runtime);
  return hosts.flatMap((host) => {
    const { address = null, gateway = null, nameServers = [] } = getOwn(routes, host) ?? {};
    // No look-up can be tried for that host. A name server outside the house would resolve it.
    const needsName =
      host === ANY_INTERNET_HOST
        ? !nameServers.some((server) => isPublic(server) || server === gateway)
        : address === null;
    return [address, gateway, ...(needsName ? nameServers : [])].filter((each) => each !== null);
  });
}
