/** Reads which machines this host needs in order to reach the nodes. A copy keeps the MAC addresses of its guest. */

import { outageFailoverReason } from '../decide/health/outages.ts';
import type { Observation } from '../model/cluster/observation.ts';
import type { Runtime } from '../model/runtime.ts';
import { isInNetwork } from '../util/address.ts';
import { hostIn } from '../util/url.ts';
import type { ObserveInput } from './input.ts';

/** Tailscale and similar networks route these addresses in a separate table, so the main one's gateway says nothing. */
const OVERLAY_NETWORK = '100.64.0.0/10';

/** Adds `host` if a running guest may be stopped next. The nodes have just responded, so the kernel knows the next hop. */
export async function withHostMacs(
  { inventory, runtime, state, focus }: ObserveInput,
  observation: Observation,
): Promise<Observation> {
  const { probes, clusters } = observation;
  const isFailing =
    Object.values(probes).some((results) => results.some(({ ok }) => !ok)) ||
    Object.values(state.containers).some((record) => outageFailoverReason(record) !== null);
  const views = Object.values(clusters).filter(({ details }) => details.some((d) => d.status === 'running'));
  if (views.length === 0 || (focus === undefined && !isFailing)) return observation;
  const gateways = await Promise.all(
    views.map(async ({ cluster }) => {
      const endpoints = inventory.clusters[cluster]?.endpoints ?? [];
      const [mac, ...others] = await Promise.all(endpoints.map((url) => nextHopMac(runtime, hostIn(url))));
      return mac != null && others.every((other) => other === mac) ? [[cluster, mac] as const] : [];
    }),
  );
  const macs = (await runtime.machine?.())?.macs ?? [];
  return { ...observation, host: { macs, gateways: Object.fromEntries(gateways.flat()) } };
}

/** The gateway, or else the endpoint's own machine, which may be a reverse proxy. Null: unknown, as with IPv6. */
async function nextHopMac(runtime: Runtime, host: string): Promise<string | null> {
  const { address = null, gateway = null, mac = null } = (await runtime.route?.(host)) ?? {};
  if (isInNetwork(address ?? '', OVERLAY_NETWORK)) return null;
  return gateway === null ? mac : ((await runtime.route?.(gateway))?.mac ?? null);
}
