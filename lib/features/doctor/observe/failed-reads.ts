/** The reads of a diagnosis that prove nothing, and the limit on those that could hang. */

import type { ClusterView } from '../../../model/cluster/observation.ts';
import { storageOf } from '../../../model/cluster/volid.ts';
import { SLOW_LISTING_TIMEOUT_MS } from '../../../observe/backups/backups.ts';
import type { PveReads } from '../../../pve/api.ts';
import { hasTimedOut, isInconclusive, isStorageUnusable, RequestError } from '../../../pve/http/failure.ts';
import type { CallOptions } from '../../../pve/http/transport.ts';
import type { ReadGap } from '../decide/facts.ts';

/**
 * Gives each request to a storage as much time as a failover would, and sends no further one after a timeout. A request
 * to a hung share occupies one of a node's three API workers, which the polls and the web interface need too.
 */
export function sparingStorages<Api extends PveReads>(api: Api): Api {
  const timedOut = new Map<string, RequestError>();
  async function ask<T>(storage: string, send: (limits: CallOptions) => Promise<T>): Promise<T> {
    const earlier = timedOut.get(storage);
    if (earlier !== undefined) throw earlier;
    try {
      return await send({ timeoutMs: SLOW_LISTING_TIMEOUT_MS, isCostly: true });
    } catch (error) {
      if (error instanceof RequestError && hasTimedOut(error)) timedOut.set(storage, error);
      throw error;
    }
  }
  const spared: Pick<PveReads, 'backups' | 'archivedConfig' | 'activateStorage'> = {
    backups: (node, storage, options) =>
      ask(storage, (limits) => api.backups(node, storage, { ...options, ...limits })),
    archivedConfig: (node, volid, options) =>
      ask(storageOf(volid), (limits) => api.archivedConfig(node, volid, { ...options, ...limits })),
    activateStorage: (node, storage, options) =>
      ask(storage, () => api.activateStorage(node, storage, { ...options, isCostly: true })),
  };
  return { ...api, ...spared };
}

/** A node that is offline is a finding, and no failover depends on a reply from inside a guest. */
export function readGaps(api: Pick<PveReads, 'failedReads'>, view: ClusterView): ReadGap[] {
  const online = view.endpoints.flatMap((endpoint) => (endpoint.quorate ? endpoint.online : []));
  return api.failedReads().flatMap(({ call: { node, path, params }, error }): ReadGap[] => {
    if (node === null ? online.length === 0 : !online.includes(node)) return [];
    if (/\/(agent|interfaces|query-url-metadata)\b/.test(path)) return [];
    const listed = /\/storage\/([^/]+)\/content$/.exec(path)?.[1];
    if (listed === undefined ? !isInconclusive(error) : isStorageUnusable(error)) return [];
    const volid = params?.['volume'];
    const storage = typeof volid === 'string' ? storageOf(volid) : listed;
    if (storage === undefined) return [{ node, text: error.message }];
    const why = hasTimedOut(error) ? 'no response in time' : error.raw || error.message;
    return [{ node, storage, text: `${node ?? view.cluster} could not read storage ${storage} (${why})` }];
  });
}
