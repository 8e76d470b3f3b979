/**
 * Extends `runtime.probe` with the guest agent and run state checks. Both use a cluster's API instead of an address.
 */

import { guestsAt } from '../../model/cluster/guest-lookup.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestProbe, ProbeSpec } from '../../model/inventory/probe.ts';
import type { Runtime } from '../../model/runtime.ts';
import type { State } from '../../model/state/state.ts';
import type { PveApi } from '../../pve/api.ts';
import { FailedError } from '../../util/errors.ts';
import { runProbe } from './probe.ts';

/**
 * A node reports an unresponsive agent after three seconds. If the endpoint itself does not respond, this leaves time
 * for the others.
 */
const ENDPOINT_TIMEOUT_MS = 4_000;

export type GuestProbeApi = Pick<PveApi, 'agent' | 'inspect' | 'resources'>;

interface GuestProbeDeps {
  readonly apis: ReadonlyMap<string, GuestProbeApi>;
  readonly guests: Readonly<Record<string, Pick<ProtectedGuest, 'cluster' | 'vmid'>>>;
  readonly state: { readonly read: () => Pick<State, 'containers'> };
}

/**
 * Names the copy that a check through the API is about, from what a poll has read anyway. Otherwise each such check
 * would read the whole state, and in a first run the cluster's list too.
 */
export async function withCopy(
  spec: ProbeSpec,
  known: { readonly inventory: Pick<GuestProbeDeps, 'guests'>; readonly state: Pick<State, 'containers'> },
  views: Promise<readonly ClusterView[]>,
): Promise<ProbeSpec> {
  if (!('container' in spec)) return spec;
  const current = known.state.containers[spec.container]?.current ?? null;
  if (current !== null) return { ...spec, at: current };
  const guest = known.inventory.guests[spec.container];
  const view = (await views).find(({ cluster }) => cluster === guest?.cluster);
  if (guest === undefined || view === undefined) return spec;
  const [listed] = guestsAt(view, guest.vmid);
  return listed === undefined ? spec : { ...spec, at: { ...listed, cluster: view.cluster } };
}

export function withGuestProbes(runtime: Runtime, { apis, guests, state }: GuestProbeDeps): Runtime {
  const find = async ({ container, at }: GuestProbe, signal: AbortSignal) => {
    const known = at ?? state.read().containers[container]?.current ?? null;
    const copy = known ?? guests[container];
    const api = copy === undefined ? undefined : apis.get(copy.cluster);
    if (copy === undefined || api === undefined)
      throw new FailedError(`${container} is not in any known cluster`);
    if (known !== null) return { api, guest: { ...known, type: known.type ?? 'lxc' } };
    // No run has seen the copy yet.
    const guest = (await api.resources({ signal })).guests.find(({ vmid }) => vmid === copy.vmid);
    if (guest === undefined)
      throw new FailedError(`guest ${copy.vmid} does not exist in cluster ${copy.cluster}`);
    return { api, guest };
  };
  return {
    ...runtime,
    async probe(spec, signal) {
      if (!('container' in spec)) return runtime.probe(spec, signal);
      return runProbe(
        spec,
        {
          clock: runtime.clock,
          exec: (request) => runtime.exec(request),
          path: '',
          async pingAgent(guestProbe, inner) {
            const { api, guest } = await find(guestProbe, inner);
            await api.agent.ping(guest.node, guest.vmid, { signal: inner, timeoutMs: ENDPOINT_TIMEOUT_MS });
          },
          async stateOf(guestProbe, inner) {
            const { api, guest } = await find(guestProbe, inner);
            return api.inspect.stateOf(guest, { signal: inner, timeoutMs: ENDPOINT_TIMEOUT_MS });
          },
        },
        signal,
      );
    },
  };
}
