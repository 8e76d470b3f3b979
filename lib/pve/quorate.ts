/** Finds an endpoint that may be written to: one whose view is quorate. */

import type { PveApi } from './api.ts';

type Endpoint = Awaited<ReturnType<PveApi['endpointView']>>;

/**
 * The first quorate view that arrives, without waiting for unresponsive endpoints; undefined: all have arrived, and
 * none is quorate. Rejects if a view rejects first.
 */
export async function firstQuorate(views: readonly Promise<Endpoint>[]): Promise<Endpoint | undefined> {
  return new Promise((resolve, reject) => {
    const all = views.map(async (coming) => {
      const view = await coming;
      if (view.ok && view.quorate) resolve(view);
    });
    Promise.all(all).then(() => resolve(undefined), reject);
  });
}

/** `firstQuorate` of all endpoints. */
export function readQuorateView(
  api: Pick<PveApi, 'endpoints' | 'endpointView'>,
  signal: AbortSignal | undefined,
): Promise<Endpoint | undefined> {
  return firstQuorate(api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
}
