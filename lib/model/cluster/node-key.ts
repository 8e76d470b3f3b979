/** Node keys, `CLUSTER/NODE`, as used in the inventory, in plans and in the state. Pure. */

import { hostIn } from '../../util/url.ts';
import { MANUAL_VALID_MS, type FenceConfig } from '../inventory/fence.ts';
import type { Cluster, Inventory, Target } from '../inventory/inventory.ts';

export function nodeKey({ cluster, node }: Target): string {
  return `${cluster}/${node}`;
}

export function parseNodeKey(key: string): Target {
  const slash = key.indexOf('/');
  return { cluster: key.slice(0, slash), node: key.slice(slash + 1) };
}

/** Whether an API endpoint belongs to that node, by address or by name. */
export function isEndpointOfNode(
  { name, ip }: { readonly name: string; readonly ip?: string | null | undefined },
  endpoint: string,
): boolean {
  const host = hostIn(endpoint);
  return ip === host || name === nodeOfHost(host);
}

/** A node as the state remembers it. `endpoint`: where it last responded, if that is neither its name nor its address. */
export interface RememberedNode {
  readonly name: string;
  readonly ip?: string | null | undefined;
  readonly endpoint?: string | undefined;
}

export function isRememberedEndpoint(node: RememberedNode, endpoint: string): boolean {
  return node.endpoint === endpoint || isEndpointOfNode(node, endpoint);
}

export function fencesOf(
  { clusters }: Pick<Inventory, 'clusters'>,
  { cluster, node }: Target,
): readonly FenceConfig[] {
  const config = clusters[cluster];
  return config === undefined ? [] : fencesIn(config, node);
}

/** A node without a `fence` key accepts a confirmation, so that an outage needs no change of the inventory. */
export function fencesIn({ nodes }: Pick<Cluster, 'nodes'>, node: string): readonly FenceConfig[] {
  const { fence = [], hasNoFence = false } = nodes[node] ?? {};
  return fence.length > 0 || hasNoFence ? fence : [{ driver: 'manual', validMs: MANUAL_VALID_MS }];
}

/** A host name may include a domain; a node name never does. */
export function nodeOfHost(host: string): string {
  return host.split('.')[0] ?? '';
}
