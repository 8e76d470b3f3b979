/** Creates API clients with the credentials that the inventory names. */

import { movedEndpoints } from '../decide/nodes/moved-endpoints.ts';
import { readSecret } from '../inventory/secrets.ts';
import { newTokenCommand } from '../model/cluster/token-advice.ts';
import type { Cluster, Inventory } from '../model/inventory/inventory.ts';
import { withPresentNames } from '../observe/present-names.ts';
import type { PveApi } from '../pve/api.ts';
import { createPveClient } from '../pve/client.ts';
import { identityOf, type PveCredentials } from '../pve/http/login.ts';
import { readMembersIfNode } from '../state/directory/members.ts';
import { InputError } from '../util/errors.ts';
import type { Invocation } from './command.ts';

/**
 * Creates one API client per cluster. Unreadable credentials must not block the other clusters, so that client fails as
 * if the cluster had rejected them. Throws InputError if there is no other cluster, unless `lenient`.
 */
export async function connectClusters(
  inventory: Inventory,
  { runtime }: Invocation,
  { lenient }: { readonly lenient: boolean },
): Promise<Map<string, PveApi>> {
  const apis = new Map<string, PveApi>();
  const unreadable: { readonly cluster: Cluster; readonly why: InputError }[] = [];
  for (const cluster of Object.values(inventory.clusters).map((each) =>
    withMovedEndpoints(inventory, each),
  )) {
    try {
      apis.set(cluster.name, withPresentNames((await connectCluster(cluster, { runtime })).api, inventory));
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      unreadable.push({ cluster, why: error });
    }
  }
  const cause = unreadable[0]?.why;
  if (apis.size === 0 && cause !== undefined && !lenient) throw cause;
  for (const { cluster, why } of unreadable) {
    const { name, endpoints, tls, timeoutMs } = cluster;
    const credentials = { kind: 'none', why } as const;
    apis.set(name, createPveClient({ cluster: name, endpoints, credentials, tls, timeoutMs, runtime }));
  }
  return apis;
}

/** The cluster with the present addresses of this host's fellow nodes, to which `api.tls` applies as to any endpoint. */
export function withMovedEndpoints(inventory: Inventory, cluster: Cluster): Cluster {
  const { cluster: own, nodelist = {} } = readMembersIfNode() ?? {};
  const nodes = Object.entries(nodelist).map(([name, { ip }]) => ({ name, ip }));
  return {
    ...cluster,
    endpoints: [...cluster.endpoints, ...movedEndpoints(inventory, cluster, { name: own?.name, nodes })],
  };
}

/**
 * Creates a client with the cluster's credentials, which are read now and redacted everywhere. `tokenId` is the token
 * (`proxwarden@pve!cli`), or the user if there is no token. Throws InputError.
 */
export async function connectCluster(
  cluster: Cluster,
  { runtime }: Pick<Invocation, 'runtime'>,
): Promise<{ readonly api: PveApi; readonly tokenId: string }> {
  const { name, endpoints, tls, timeoutMs } = cluster;
  const ifLost = `restore the token's file with mode 600, or replace the token with \`${newTokenCommand(name)}\``;
  const credentials: PveCredentials =
    cluster.credentials.kind === 'token'
      ? { kind: 'token', token: readSecret(cluster.credentials.token, runtime.env, ifLost) }
      : { ...cluster.credentials, password: readSecret(cluster.credentials.password, runtime.env) };
  return {
    tokenId: identityOf(name, credentials),
    api: createPveClient({ cluster: name, endpoints, credentials, tls, timeoutMs, runtime }),
  };
}
