/** Finds out whether another guest responds at the address of a guest whose node has failed. Read-only. */

import pLimit from 'p-limit';
import {
  otherGuestsAt,
  unexplainedAddresses,
  type ListedConfig,
} from '../../decide/nodes/address-conflicts.ts';
import { addressOf } from '../../decide/nodes/foreign-responses.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { DeadlineError, withDeadline } from '../../util/clock.ts';
import { orUnknown } from '../../util/errors.ts';
import type { ObserveInput } from '../input.ts';
import { CONCURRENCY, NODE_DEADLINE_MS } from './view.ts';

/** Adds `otherGuests` to such responses. A response whose sender stays unknown remains a sign of life. */
export async function withAddressConflicts(
  input: ObserveInput,
  observation: Observation,
): Promise<Observation> {
  const { inventory, state, runtime } = input;
  const affected = Object.values(inventory.guests).flatMap((guest) => {
    const record = state.containers[guest.name];
    return unexplainedAddresses(guest, record, observation).map((address) => ({ guest, record, address }));
  });
  if (affected.length === 0) return observation;
  // The kernel's entry is that of the response only until something else takes the address, so it is read first.
  const routes = await Promise.all(affected.map(async ({ address }) => runtime.route?.(address)));
  const configs = await readConfigs(input, observation);
  const probes = { ...observation.probes };
  for (const [index, { guest, record, address }] of affected.entries()) {
    const otherGuests = otherGuestsAt(guest, record, { address, mac: routes[index]?.mac ?? null }, configs);
    if (otherGuests.length === 0) continue;
    probes[guest.name] = (probes[guest.name] ?? []).map((probe) =>
      probe.answered && addressOf(guest, probe) === address ? { ...probe, otherGuests } : probe,
    );
  }
  return { ...observation, probes };
}

/** The configs on the responding nodes, as far as they can be read before the rest of the observation is stale. */
async function readConfigs(
  { apis, runtime, signal }: ObserveInput,
  { clusters }: Observation,
): Promise<ListedConfig[]> {
  const guests = Object.values(clusters).flatMap((view) =>
    view.guests.flatMap((guest) =>
      apiResponds(view, guest.node) && !guest.template ? [{ view, guest }] : [],
    ),
  );
  const configs: (ListedConfig | null)[] = guests.map(() => null);
  try {
    await withDeadline(runtime.clock, NODE_DEADLINE_MS, signal, (inner) =>
      pLimit(CONCURRENCY).map(guests, async ({ view, guest: { node, vmid } }, index) => {
        const api = apis.get(view.cluster);
        if (api === undefined || inner.aborted) return;
        const detail = await orUnknown(api.guestDetail(node, vmid, { signal: inner, statusMs: 0 }), inner);
        if (detail !== undefined) configs[index] = { view, detail };
      }),
    );
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
  }
  return configs.filter((config) => config !== null);
}
