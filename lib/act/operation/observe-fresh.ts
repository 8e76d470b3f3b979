/** Observes guests again during an operation, because the data from the start of the run is stale. */

import { clustersOf, isClusterOf } from '../../decide/copies/clusters-and-vmids.ts';
import {
  endsSilence,
  isOvertaken,
  readTimeOf,
  recordReachability,
} from '../../decide/nodes/unreachable-since.ts';
import { wrongPlugAlarm, recordWrongPlugs } from '../../decide/nodes/wrong-plug.ts';
import { hasTransientDoubt } from '../../decide/proof/transient-doubt.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { unknownQuorumAt } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Inventory, ProtectedGuest } from '../../model/inventory/inventory.ts';
import { startingGuests } from '../../model/phase.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import type { ObserveInput } from '../../observe/input.ts';
import { observe } from '../../observe/observe.ts';
import { pollUntil } from '../../util/poll.ts';
import type { ActContext } from './context.ts';
import { withExtension } from './extend-confirmation.ts';

/** A suspicion of the wrong plug is decided within this time. */
const INCONCLUSIVE_MS = 60_000;

type Options = Partial<
  Pick<
    ObserveInput,
    'backups' | 'before' | 'placement' | 'services' | 'suspects' | 'requestedBackup' | 'restoreFailed'
  >
> & {
  readonly neighbours?: boolean;
  /** What a journal knows about the guests, and the state does not yet. */
  readonly assumed?: Partial<GuestState>;
};

/**
 * Makes a fresh, full observation of one guest. With `neighbours` it also checks all guests that share a cluster with
 * it. Without `backups` it needs only a few API calls.
 */
export function observeGuestFresh(
  context: ActContext,
  guest: ProtectedGuest,
  options?: Options,
): Promise<Observation> {
  return observeGuestsFresh(context, [guest], options);
}

/** Like `observeGuestFresh`, for several guests at once. Reads that would only cause a needless refusal are repeated. */
export function observeGuestsFresh(
  context: ActContext,
  guests: readonly ProtectedGuest[],
  options?: Options,
): Promise<Observation> {
  return pollUntil(context.runtime.clock, context.signal, {
    what: 'the nodes to respond in time',
    everyMs: 1_000,
    limitMs: INCONCLUSIVE_MS,
    read: () => observeOnce(context, guests, options),
    isDone: (seen) => !isInconclusive(context, guests, seen),
  });
}

function isInconclusive(
  { inventory, operations, state: store }: ActContext,
  guests: readonly ProtectedGuest[],
  observation: Observation,
): boolean {
  if (Object.values(observation.clusters).some(({ endpoints }) => unknownQuorumAt(endpoints) !== undefined))
    return true;
  const state = store.read();
  const currents = guests.flatMap(({ name }) => state.containers[name]?.current ?? []);
  const sources = new Map(currents.map((current) => [nodeKey(current), current]));
  const starting = startingGuests(operations.running());
  for (const { name } of guests) starting.delete(name);
  return [...sources.values()].some((source) =>
    hasTransientDoubt(source, { inventory, observation, state }, starting),
  );
}

async function observeOnce(
  context: ActContext,
  guests: readonly ProtectedGuest[],
  {
    neighbours = false,
    backups = true,
    before,
    placement,
    services = true,
    suspects = [],
    requestedBackup,
    restoreFailed,
    assumed,
  }: Options = {},
): Promise<Observation> {
  const { runtime, apis, state, signal, timeouts, lineages } = context;
  const inventory = withGuests(context.inventory, guests);
  const focus = new Set(guests.map(({ name }) => name));
  const stored = state.read();
  const clusters = guests.flatMap((guest) => clustersOf(guest, stored.containers[guest.name]));
  const near = (neighbours ? Object.values(inventory.guests) : []).filter(
    (c) => c.mode !== 'off' && clusters.some((name) => isClusterOf(c, name)),
  );
  const only = new Set([...near.map((c) => c.name), ...focus]);
  const input: ObserveInput = {
    inventory,
    state: assumed === undefined ? stored : withRecords(stored, focus, assumed),
    apis,
    runtime,
    signal,
    only,
    focus,
    backups,
    before,
    placement,
    services,
    suspects,
    requestedBackup,
    restoreFailed,
    timeouts,
    lineages,
  };
  const seen = await withExtension(context, guests, () => observe(input));
  const views = Object.values(seen.clusters);
  // The cluster's offline report alone counts only after the node has been unreachable for some time, and an operation
  // outlasts the runs that were tracking that time.
  const needsSilence = guests.some(({ failover }) => failover.proof === 'offline-accepted');
  if (needsSilence || views.some((view) => endsSilence(state.read(), view)))
    await state.update((s) => {
      for (const view of views)
        recordReachability(s, view, inventory, readTimeOf(seen, view), runtime.clock.now());
    });
  // A node that went down with another node's fence may recover before the next poll.
  if (views.some((view) => wrongPlugAlarm(state.read(), view) !== null))
    await state.update((s) => {
      for (const view of views) if (!isOvertaken(s, view, runtime.clock.now())) recordWrongPlugs(s, view);
    });
  context.onObserved?.(seen, guests);
  return seen;
}

/** Returns the inventory with these entries. That of an operation may be older than the inventory's. */
export function withGuests(inventory: Inventory, guests: readonly ProtectedGuest[]): Inventory {
  const entries = Object.fromEntries(guests.map((guest) => [guest.name, guest]));
  return { ...inventory, guests: { ...inventory.guests, ...entries } };
}

/** Returns the state with these fields in the records of the named guests. */
function withRecords(state: State, names: ReadonlySet<string>, fields: Partial<GuestState>): State {
  const guests = Object.entries(state.containers).map(([name, record]) =>
    names.has(name) ? ([name, { ...record, ...fields }] as const) : ([name, record] as const),
  );
  return { ...state, containers: Object.fromEntries(guests) };
}
