/** Finds the nodes that serve backup storages. Such a storage fails together with its node. */

import pLimit from 'p-limit';
import { isHostDown } from '../../decide/backups/storages.ts';
import { clustersOf } from '../../decide/copies/clusters-and-vmids.ts';
import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { withReadings, withViews, type StorageReading } from '../../model/cluster/reading.ts';
import type { Copy } from '../../model/decision.ts';
import { backupStoragesIn, hasSeveralStorages } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { HostRoute } from '../../model/runtime.ts';
import { isLocalhost } from '../../util/address.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { groupBy } from '../../util/lists.ts';
import { once } from '../../util/once.ts';
import { hostIn } from '../../util/url.ts';
import type { ObserveInput } from '../input.ts';

type Input = Pick<ObserveInput, 'inventory' | 'state' | 'apis' | 'runtime' | 'signal'>;

const CONCURRENCY = 4;

interface Machine {
  /** `cluster/node` of the node itself, or of the node on which the guest runs. */
  readonly node: string;
  readonly addresses: readonly string[];
  readonly macs: readonly string[];
}

/** The observation with `host` for the storages of guests that have several. */
export async function withStorageHosts(
  input: Input,
  observation: Observation,
  subjects: readonly { readonly guest: ProtectedGuest; readonly current: Copy | null }[],
): Promise<Observation> {
  const { clusters } = observation;
  const several = subjects.filter(({ guest }) => hasSeveralStorages(guest));
  const uses = several.flatMap(({ guest }) =>
    clustersOf(guest, undefined).flatMap((cluster) =>
      backupStoragesIn(guest, cluster).map((storage) => ({ cluster, storage })),
    ),
  );
  const homes = new Set(several.flatMap(({ current }) => (current ? nodeKey(current) : [])));
  const neighbours = once(async () =>
    (await Promise.all([...homes].map((home) => readGuestsOn(input, clusters, home)))).flat(),
  );
  const views = await Promise.all(
    [...groupBy(uses, ({ cluster }) => cluster)].map(async ([cluster, used]) => {
      const view = clusters[cluster];
      if (view?.via == null) return [];
      const storages: StorageReading[] = [];
      for (const [id, server] of await readServers(input, cluster)) {
        if (!used.some(({ storage }) => storage === id)) continue;
        const route = await input.runtime.route?.(server);
        const host =
          nodeAt(knownNodes(input, clusters), server, route) ?? nodeAt(await neighbours(), server, route);
        for (const { node, storage } of view.storages.filter((s) => s.storage === id)) {
          if (isLocalhost(server)) storages.push({ node, storage, host: nodeKey({ cluster, node }) });
          else if (host !== null) storages.push({ node, storage, host });
        }
      }
      return [withReadings(view, { storages })];
    }),
  );
  return withFailedStorages(withViews(observation, ...views.flat()));
}

/**
 * Marks a storage as inactive if it hangs or its host does not respond, so that nothing queries it: such a call would
 * occupy one of the few API workers of the remaining node.
 */
export function withFailedStorages(observation: Observation): Observation {
  const { clusters } = observation;
  const views = Object.values(clusters).map((view) => {
    const failed = view.storages.filter(
      (storage) => storage.isHung === true || isHostDown(storage, clusters),
    );
    return withReadings(view, {
      storages: failed.map(({ node, storage }) => ({ node, storage, active: false })),
    });
  });
  return withViews(observation, ...views);
}

/** Whether the node itself is the server of a storage. Unlike `withStorageHosts`, this needs only one read. */
export async function isServedByNode(
  input: Input,
  { cluster, node }: Pick<Copy, 'cluster' | 'node'>,
  storage: string,
): Promise<boolean> {
  const server = (await readServers(input, cluster)).get(storage);
  if (server === undefined) return false;
  return (
    isLocalhost(server) || nodeAt(knownNodes(input, {}), server, undefined) === nodeKey({ cluster, node })
  );
}

/** The servers of a cluster's network storages, by storage ID; empty if they can't be read. */
async function readServers({ apis, signal }: Input, cluster: string): Promise<Map<string, string>> {
  try {
    const definitions = (await apis.get(cluster)?.inspect.storages({ signal, settings: ['server'] })) ?? [];
    return new Map(
      definitions.flatMap(({ storage, server }) => (server === undefined ? [] : [[storage, server]])),
    );
  } catch (error) {
    // Hosts only rank the storages, and each poll that needs them reads them again.
    rethrowUnlessRequestFailed(error, signal);
    return new Map();
  }
}

/** The nodes of all clusters. Those of a cluster that does not respond are known from the state. */
function knownNodes({ inventory, state }: Input, clusters: Observation['clusters']): Machine[] {
  return Object.values(inventory.clusters).flatMap(({ name: cluster, endpoints }) => {
    const nodes: readonly { name: string; ip?: string | null | undefined; endpoint?: string | undefined }[] =
      [...(clusters[cluster]?.nodes ?? []), ...(state.clusters[cluster]?.nodes ?? [])];
    const isAlone = new Set(nodes.map(({ name }) => name)).size === 1;
    return nodes.map(({ name, ip, endpoint }) => ({
      node: nodeKey({ cluster, node: name }),
      addresses: [
        name,
        ...(ip == null ? [] : [ip]),
        ...(isAlone ? endpoints : [endpoint ?? []].flat()).map(hostIn),
      ],
      macs: [],
    }));
  });
}

/** The running guests of a node, if it responds. One of them may be a backup server. */
async function readGuestsOn(
  { apis, signal }: Input,
  clusters: Readonly<Record<string, ClusterView>>,
  key: string,
): Promise<Machine[]> {
  const { cluster, node } = parseNodeKey(key);
  const [view, api] = [clusters[cluster], apis.get(cluster)];
  if (view === undefined || api === undefined || !apiResponds(view, node)) return [];
  const running = view.guests.filter((guest) => guest.node === node && guest.status === 'running');
  const machines = await pLimit(CONCURRENCY).map(running, async (guest): Promise<Machine[]> => {
    try {
      const { ips, macs } = (await api.survey.config(node, guest, { signal })).facts;
      return [{ node: key, addresses: ips, macs }];
    } catch (error) {
      // As in `readServers`, only the rank of a storage depends on it.
      rethrowUnlessRequestFailed(error, signal);
      return [];
    }
  });
  return machines.flat();
}

/** The node that is, or runs, the machine at `server`; null: none or several do. */
function nodeAt(machines: readonly Machine[], server: string, route: HostRoute | undefined): string | null {
  const wanted = [server, route?.address].filter((address) => address != null && !isLocalhost(address));
  const found = new Set(
    machines
      .filter(
        ({ addresses, macs }) => addresses.some((a) => wanted.includes(a)) || macs.includes(route?.mac ?? ''),
      )
      .map(({ node }) => node),
  );
  return found.size === 1 ? ([...found][0] ?? null) : null;
}
