/** Reads how this host reaches others. */

import { ANY_INTERNET_HOST } from '../model/inventory/notify-host.ts';
import type { HostRoute, Runtime } from '../model/runtime.ts';

/** The routes to these hosts, and to the name servers and gateways that those routes need. */
export async function readRoutes(
  hosts: readonly string[],
  runtime: Pick<Runtime, 'route'>,
): Promise<Record<string, HostRoute>> {
  const routes = new Map<string, HostRoute>();
  const visited = new Set(['']);
  const visit = async (host: string): Promise<void> => {
    if (visited.has(host)) return;
    visited.add(host);
    const route = await (host === ANY_INTERNET_HOST ? routeToInternet(runtime) : runtime.route?.(host));
    if (route === undefined) return;
    routes.set(host, route);
    await Promise.all([...route.nameServers, route.gateway ?? ''].map(visit));
  };
  await Promise.all(hosts.map(visit));
  return Object.fromEntries(routes);
}

/** Any public address has that route. Nothing is sent to it. */
async function routeToInternet(runtime: Pick<Runtime, 'route'>): Promise<HostRoute | undefined> {
  const [byName, byAddress] = await Promise.all([
    runtime.route?.(ANY_INTERNET_HOST),
    runtime.route?.('203.0.113.1'),
  ]);
  return byAddress && { ...byAddress, nameServers: byName?.nameServers ?? [] };
}
