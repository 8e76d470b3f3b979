/** Reads guests at the same time as their cluster, so that a slow API needs fewer consecutive calls for a proof. */

import pLimit from 'p-limit';
import { STATUS_TIMEOUT_MS } from './view-details.ts';
import { CONCURRENCY, type ViewDeps } from './view.ts';

/** Starts to read these guests. The returned API serves their details from those reads. */
export function prefetchDetails(
  deps: ViewDeps,
  guests: readonly { readonly node: string; readonly vmid: number }[],
): ViewDeps {
  const { api, signal } = deps;
  const limit = pLimit(CONCURRENCY);
  const reads = new Map(
    guests.map(({ node, vmid }) => [
      `${node}/${vmid}`,
      limit(() => api.guestDetail(node, vmid, { signal, statusMs: STATUS_TIMEOUT_MS })),
    ]),
  );
  // Whoever needs a guest gets its error.
  for (const read of reads.values()) read.catch(() => undefined);
  const guestDetail: typeof api.guestDetail = (node, vmid, options) =>
    reads.get(`${node}/${vmid}`) ?? api.guestDetail(node, vmid, options);
  return { ...deps, api: { ...api, guestDetail } };
}
