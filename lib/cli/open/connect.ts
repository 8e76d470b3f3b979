/** Creates API clients with the credentials that the inventory names. */

import { existsSync } from 'node:fs';
import { movedEndpoints } from '../../decide/nodes/moved-endpoints.ts';
import { readSecret, readToken } from '../../inventory/secrets.ts';
import { newTokenStep } from '../../model/cluster/token-advice.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { Cluster, Inventory } from '../../model/inventory/inventory.ts';
import type { Runtime } from '../../model/runtime.ts';
import { withPresentNames } from '../../observe/present-names.ts';
import type { PveApi } from '../../pve/api.ts';
import { createPveClient } from '../../pve/client.ts';
import { identityOf, type PveCredentials } from '../../pve/http/login.ts';
import { readMembersIfNode } from '../../state/directory/members.ts';
import { openLostCalls } from '../../state/polls/lost-calls.ts';
import { readablePath } from '../../system/shared-files.ts';
import { textOf } from '../../util/advice.ts';
import { InputError } from '../../util/errors.ts';
import { shellWord } from '../../util/text.ts';
import type { Invocation } from '../command.ts';

/**
 * Creates one API client per cluster. Unreadable credentials must not block the other clusters, so that client fails as
 * if the cluster had rejected them. Throws InputError if there is no other cluster, unless `lenient`.
 */
export async function connectClusters(
  inventory: Inventory,
  { runtime }: Invocation,
  { lenient, stateDir }: { readonly lenient: boolean; readonly stateDir?: string },
): Promise<Map<string, PveApi>> {
  const apis = new Map<string, PveApi>();
  const unreadable: { readonly cluster: Cluster; readonly why: InputError }[] = [];
  for (const cluster of Object.values(inventory.clusters).map((each) =>
    withMovedEndpoints(inventory, each),
  )) {
    try {
      apis.set(
        cluster.name,
        withPresentNames((await connectCluster(cluster, { runtime }, stateDir, inventory)).api, inventory),
      );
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
 * (`proxwarden@pve!cli`), or the user if there is no token. In `stateDir`, runs share their unanswered calls. Throws
 * InputError.
 */
export async function connectCluster(
  cluster: Cluster,
  { runtime }: Pick<Invocation, 'runtime'>,
  stateDir?: string,
  inventory?: Pick<Inventory, 'guests'>,
): Promise<{ readonly api: PveApi; readonly tokenId: string }> {
  const { name, endpoints, tls, timeoutMs } = cluster;
  const ifLost = await lostTokenAdvice(cluster, runtime);
  const credentials: PveCredentials =
    cluster.credentials.kind === 'token'
      ? { kind: 'token', token: readToken(cluster.credentials.token, runtime.env, ifLost) }
      : { ...cluster.credentials, password: readSecret(cluster.credentials.password, runtime.env) };
  const lostCalls = stateDir === undefined ? undefined : openLostCalls(stateDir, name, runtime.clock);
  return {
    tokenId: identityOf(name, credentials),
    api: createPveClient({
      cluster: name,
      endpoints,
      credentials,
      tls,
      timeoutMs,
      runtime,
      lostCalls,
      backupStorages:
        inventory &&
        new Set(Object.values(inventory.guests).flatMap((guest) => backupStoragesIn(guest, name))),
    }),
  };
}

/** Git ignores the token, so every further clone lacks it. A new token would revoke the one that cron uses. */
async function lostTokenAdvice(cluster: Cluster, runtime: Runtime): Promise<string> {
  const restore = "restore the token's file with mode 600";
  const replace = `${restore}, or replace the token with ${textOf(newTokenStep(cluster.name))}`;
  if (!lacksTokenFile(cluster)) return replace;
  // A poll with a cached inventory does not load the YAML parser.
  const { clustersIn, cronJobsOf, NAME_DIRECTORIES } = await import('../locate/cron-jobs.ts');
  if (runtime.env['GITHUB_ACTIONS'] !== undefined) return `${restore}, or ${NAME_DIRECTORIES}`;
  const other = cronJobsOf([cluster], runtime)
    .flatMap(({ inventory, isCertain }) => (isCertain ? (inventory ?? []) : []))
    .find((inventory) => !clustersIn(inventory, runtime).some(lacksTokenFile));
  return other === undefined
    ? replace
    : `use the inventory of the cron job with --inventory ${shellWord(other)}`;
}

function lacksTokenFile({ credentials }: Cluster): boolean {
  return (
    credentials.kind === 'token' &&
    credentials.token.kind === 'file' &&
    !existsSync(readablePath(credentials.token.path))
  );
}
