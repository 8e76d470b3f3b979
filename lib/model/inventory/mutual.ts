/** A mutual pair: two stand-alone nodes, each of which runs an instance of ProxWarden with its own state. Pure. */
import type { Inventory, Target } from './inventory.ts';

type WithPair = Pick<Inventory, 'mutual'>;

/** The inventory as the instance on that host uses it. Proxmox VE names a node by the first label of its host name. */
export function onHost(inventory: Inventory, hostName: string): Inventory {
  const { mutual } = inventory;
  if (mutual === undefined) return inventory;
  const [name] = hostName.split('.');
  return { ...inventory, mutual: { ...mutual, own: mutual.nodes.find(({ node }) => node === name) } };
}

/** The node of this instance; null: there is no mutual pair, or this host is neither of its nodes. */
export function ownNode({ mutual }: WithPair): Target | null {
  return mutual?.own ?? null;
}

/** The other node of the mutual pair; null: that cluster is not in one. */
export function peerOf({ mutual }: WithPair, cluster: string): Target | null {
  if (mutual?.nodes.some((member) => member.cluster === cluster) !== true) return null;
  return mutual.nodes.find((member) => member.cluster !== cluster) ?? null;
}
