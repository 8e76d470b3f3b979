/**
 * Withholds the calls that an endpoint would relay to a node without an address. Proxmox VE then looks up the node's
 * name, which blocks one of the API's three workers while the name server is down (docs/dev/proxmox.md, “Node failure”).
 */

import type { Clock } from '../../util/clock.ts';
import { rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { getCall } from '../calls.ts';
import { ClusterStatusReply } from '../replies/schemas.ts';
import { endpointViewFrom } from '../resources/cluster.ts';
import { NotRelayedError } from './failure.ts';
import type { Login } from './tickets.ts';

/** A node may have joined since an older status, so that is read again before a call is withheld. */
const STATUS_VALID_MS = 2_000;

type Status = ReturnType<typeof endpointViewFrom>;

export const STATUS_CALL = getCall('reading the cluster status', null, '/cluster/status');

export interface Relays {
  /** Sends the call, or throws NotRelayedError. */
  readonly send: Login['send'];
  /** Notes an endpoint's response to `STATUS_CALL`. */
  readonly note: (status: Status) => void;
  /** The node that an endpoint has last named as its own; null: it has not responded yet. */
  readonly nodeAt: (endpoint: string) => string | null;
}

export function createRelays(send: Login['send'], clock: Clock): Relays {
  const statuses = new Map<string, Status & { readonly at: number }>();
  const note = (status: Status): void => void statuses.set(status.endpoint, { ...status, at: clock.now() });
  const lacksAddress = (endpoint: string, node: string): boolean =>
    statuses.get(endpoint)?.nodes.some(({ name, online, ip }) => name === node && !online && ip === null) ===
    true;

  return {
    note,
    nodeAt: (endpoint) => statuses.get(endpoint)?.node ?? null,
    async send(endpoint, call, schema, options) {
      const node = /^\/nodes\/([^/]+)\//.exec(call.path)?.[1];
      if (node === undefined || !lacksAddress(endpoint, node)) return send(endpoint, call, schema, options);
      if (Math.abs(clock.now() - (statuses.get(endpoint)?.at ?? 0)) > STATUS_VALID_MS)
        try {
          note(endpointViewFrom(endpoint, await send(endpoint, STATUS_CALL, ClusterStatusReply, options)));
        } catch (error) {
          // The last status still applies.
          rethrowUnlessRequestFailed(error, options?.signal);
        }
      if (!lacksAddress(endpoint, node)) return send(endpoint, call, schema, options);
      throw new NotRelayedError(`${call.what}: ${node} is offline, and ${endpoint} has no address for it`);
    },
  };
}
