/** Finds the addresses that fall silent when a node dies. Pure. */
import type { DoctorFacts } from './facts.ts';
import { isLoopback } from '../../../util/address.ts';
import { hostIn } from '../../../util/url.ts';

/** Addresses that fall silent with a node: its own, and those of its containers. */
export function addressesOnNode(facts: DoctorFacts, cluster: string, node: string): ReadonlySet<string> {
  const view = facts.observation.clusters[cluster];
  const own = facts.clusters[cluster]?.nodes.find((n) => n.name === node)?.ip ?? null;
  const endpoints = (facts.clusters[cluster]?.endpoints ?? []).filter((e) => e.node === node);
  return new Set([
    ...(own === null ? [] : [own]),
    ...endpoints.map((e) => hostIn(e.endpoint)).filter((host) => !isLoopback(host)),
    ...(view?.details ?? []).filter((d) => d.node === node).flatMap((d) => d.ips),
  ]);
}
