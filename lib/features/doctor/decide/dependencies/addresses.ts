/** Finds the addresses that stop responding when a node fails. Pure. */

import { isLoopback } from '../../../../util/address.ts';
import { hostIn } from '../../../../util/url.ts';
import type { DoctorFacts, NodeFacts } from '../facts.ts';

/** The node's own addresses and those of its guests. */
export function addressesOnNode(facts: DoctorFacts, cluster: string, node: string): ReadonlySet<string> {
  const view = facts.observation.clusters[cluster];
  const own = facts.clusters[cluster]?.nodes.find((n) => n.name === node);
  const endpoints = (facts.clusters[cluster]?.endpoints ?? []).filter((e) => e.node === node);
  return new Set([
    ...(own === undefined ? [] : addressesOfNode(own)),
    ...endpoints.map((e) => hostIn(e.endpoint)).filter((host) => !isLoopback(host)),
    ...(view?.details ?? []).filter((d) => d.node === node).flatMap((d) => d.ips),
  ]);
}

/** The address by which the cluster knows the node, and those of its other interfaces. */
export function addressesOfNode({ ip, network }: NodeFacts): string[] {
  return [...(ip === null ? [] : [ip]), ...(network?.cidrs ?? []).map((cidr) => cidr.replace(/\/.*/, ''))];
}
