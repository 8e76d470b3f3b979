/** A mutual pair: two stand-alone nodes, each of which runs an instance of ProxWarden with its own state. Pure. */

import { hostIn } from '../../util/url.ts';
import type { Inventory, Target } from './inventory.ts';

type WithPair = Pick<Inventory, 'mutual'>;

/**
 * The inventory as the instance on that host uses it. Proxmox VE names a node by the first label of its host name. If
 * both nodes have that name, the one with an endpoint at one of the host's `addresses` is meant.
 */
export function onHost(inventory: Inventory, hostName: string, addresses: readonly string[] = []): Inventory {
  const [name] = hostName.split('.');
  const named = inventory.mutual?.nodes.filter(({ node }) => node === name) ?? [];
  const isHere = ({ cluster }: Target): boolean =>
    inventory.clusters[cluster]?.endpoints.some((endpoint) => addresses.includes(hostIn(endpoint))) === true;
  const [own, another] = named.length > 1 ? named.filter(isHere) : named;
  return asInstanceOn(inventory, another === undefined ? own : undefined);
}

/** The inventory as the instance on that node uses it. */
export function asInstanceOn(inventory: Inventory, own: Target | undefined): Inventory {
  const { mutual } = inventory;
  return mutual === undefined ? inventory : { ...inventory, mutual: { ...mutual, own } };
}

/** The node of this instance; null: there is no mutual pair, or this host is neither of its nodes. */
export function ownMember({ mutual }: WithPair): Target | null {
  return mutual?.own ?? null;
}

/** The clusters of the pair's nodes, except that of this instance. */
export function otherMembers({ mutual }: WithPair): string[] {
  return (mutual?.nodes ?? []).map(({ cluster }) => cluster).filter((name) => name !== mutual?.own?.cluster);
}

/** The other node of the mutual pair; null: that cluster is not in one. */
export function peerOf({ mutual }: WithPair, cluster: string): Target | null {
  if (mutual?.nodes.some((member) => member.cluster === cluster) !== true) return null;
  return mutual.nodes.find((member) => member.cluster !== cluster) ?? null;
}

export function haveSameName({ mutual }: WithPair): boolean {
  return mutual !== undefined && mutual.nodes[0].node === mutual.nodes[1].node;
}

/** How messages name the pair's node in that cluster: by its host name, unless both nodes have the same. */
export function memberName(inventory: WithPair, cluster: string): string {
  const member = inventory.mutual?.nodes.find((each) => each.cluster === cluster);
  return member === undefined || haveSameName(inventory) ? cluster : member.node;
}
