/** Reads the configs of protected guests, and what their nodes and targets have of the things that they use. */

import pLimit from 'p-limit';
import { hostSettings } from '../../../decide/placement/host-settings.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import type { Inventory, ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import type { Runtime } from '../../../model/runtime.ts';
import type { State } from '../../../model/state/state.ts';
import { readHostPaths, type NodeAddress } from '../../../observe/nodes/shell-reads.ts';
import type { PveApi } from '../../../pve/api.ts';
import { readQuorateView } from '../../../pve/quorate.ts';
import { PveError, rethrowUnlessRequestFailed } from '../../../util/errors.ts';
import { hostIn } from '../../../util/url.ts';
import type { NodeEquipment, PlacedGuest } from '../decide/obstacles.ts';

const MAX_PARALLEL_REQUESTS = 8;
const UNREAD: NodeEquipment = { paths: null, cpus: undefined };

interface Deps {
  readonly inventory: Inventory;
  readonly state: State | null;
  readonly apis: ReadonlyMap<string, PveApi>;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
  /** Receives each failed read. Its guest or node is skipped. */
  readonly onError: (error: unknown) => void;
}

/** The addresses at which the root shell reaches a cluster's nodes, and an endpoint that responds. Throws PveError. */
export async function readShellAddresses(
  api: PveApi,
  signal: AbortSignal,
): Promise<{ endpoint: string; nodes: NodeAddress[] }> {
  const view = await readQuorateView(api, signal);
  if (view === undefined)
    throw new PveError(`no node of ${api.cluster} responds and has quorum`, { outcome: 'not-sent' });
  const { endpoint, nodes } = view;
  return { endpoint, nodes: nodes.map(({ name, ip }) => ({ node: name, host: ip ?? hostIn(endpoint) })) };
}

export async function readPlacedGuests(
  guests: readonly ProtectedGuest[],
  deps: Deps,
): Promise<PlacedGuest[]> {
  const { inventory, runtime, signal } = deps;
  const apis = [...deps.apis.values()];
  const found = (await Promise.all(apis.map((api) => readConfigs(guests, api, deps)))).flat();
  const settings = found.flatMap(({ config }) => hostSettings(config));
  const paths = [...new Set(settings.flatMap((setting) => setting.paths))];
  const hasCores = found.some(({ config }) => config.vm?.cpus !== undefined);
  const nodes = new Map<string, NodeEquipment>();
  for (const api of paths.length > 0 || hasCores ? apis : []) {
    const cluster = { shell: inventory.clusters[api.cluster]?.shell ?? null };
    for (const at of (await orSkip(readShellAddresses(api, signal), deps))?.nodes ?? [])
      nodes.set(nodeKey({ cluster: api.cluster, node: at.node }), {
        paths: await readHostPaths({ cluster, runtime, signal }, at, paths),
        cpus: (await orSkip(api.nodeFacts(at.node, { signal }), deps))?.cpus,
      });
  }
  const equipmentOf = (node: Target): NodeEquipment => nodes.get(nodeKey(node)) ?? UNREAD;
  return found.map(({ guest, config, at }) => ({
    guest,
    config,
    here: equipmentOf(at),
    targets: guest.nodes.filter((node) => nodeKey(node) !== nodeKey(at)).map(equipmentOf),
  }));
}

/** The guests whose current copy is in this cluster. */
async function readConfigs(
  guests: readonly ProtectedGuest[],
  api: PveApi,
  deps: Deps,
): Promise<(Pick<PlacedGuest, 'guest' | 'config'> & { at: Target })[]> {
  const { state, signal } = deps;
  const listed = (await orSkip(api.resources({ signal }), deps))?.guests ?? [];
  const each = await pLimit(MAX_PARALLEL_REQUESTS).map(guests, async (guest) => {
    const { cluster, vmid } = state?.containers[guest.name]?.current ?? guest;
    const copy = listed.find((row) => cluster === api.cluster && row.vmid === vmid);
    if (copy === undefined) return [];
    const read = await orSkip(api.survey.config(copy.node, copy, { signal }), deps);
    return read === undefined ? [] : [{ guest, config: read.facts.config, at: { cluster, node: copy.node } }];
  });
  return each.flat();
}

async function orSkip<T>(read: Promise<T>, { signal, onError }: Deps): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    onError(error);
    return undefined;
  }
}
