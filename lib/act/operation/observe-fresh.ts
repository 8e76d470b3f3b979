/** Looks at containers anew in the middle of an operation, since the reads from the beginning of the run have grown old. */
import { clustersOf } from '../../decide/copies/clusters-and-vmids.ts';
import { recordReachability } from '../../decide/nodes/unreachable-since.ts';
import { wrongPlugAlarm, recordWrongPlugs } from '../../decide/nodes/wrong-plug.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import type { ObserveInput } from '../../observe/input.ts';
import { observe } from '../../observe/observe.ts';
import type { ActContext } from './context.ts';

type Options = Partial<Pick<ObserveInput, 'backups' | 'services' | 'suspects' | 'requestedBackup'>> & {
  readonly neighbours?: boolean;
};

/**
 * Makes a fresh observation of one container, in full. With `neighbours` it also probes all containers that share a cluster
 * with it; without `backups` it takes only a few calls.
 */
export function observeGuestFresh(
  context: ActContext,
  guest: ProtectedGuest,
  options?: Options,
): Promise<Observation> {
  return observeGuestsFresh(context, [guest], options);
}

/** The same for several containers at once. */
export async function observeGuestsFresh(
  context: ActContext,
  guests: readonly ProtectedGuest[],
  { neighbours = false, backups = true, services = true, suspects = [], requestedBackup }: Options = {},
): Promise<Observation> {
  const { runtime, apis, state, signal, silences } = context;
  const inventory = {
    ...context.inventory,
    guests: {
      ...context.inventory.guests,
      ...Object.fromEntries(guests.map((guest) => [guest.name, guest])),
    },
  };
  const focus = new Set(guests.map(({ name }) => name));
  const known = state.read().containers;
  const clusters = guests.flatMap((guest) => clustersOf(guest, known[guest.name]));
  const near = Object.values(inventory.guests).filter(
    (c) => c.mode !== 'off' && clustersOf(c, undefined).some((name) => clusters.includes(name)),
  );
  const only = neighbours ? new Set([...near.map((c) => c.name), ...focus]) : focus;
  const seen = await observe({
    inventory,
    // Copies of other containers may come from memory, but all possible copies of these are read.
    useCachedCopies: true,
    state: withoutCachedCopies(state.read(), focus),
    apis,
    runtime,
    signal,
    only,
    focus,
    backups,
    services,
    suspects,
    requestedBackup,
    silences,
  });
  const views = Object.values(seen.clusters);
  // The cluster's word alone counts only after some silence, and an operation outlasts the runs that have watched it.
  if (guests.some(({ failover }) => failover.proof === 'offline-accepted'))
    await state.update((s) => {
      for (const view of views) recordReachability(s, view, inventory, seen.at);
    });
  // A node that went down with a fence may be back before the next run looks.
  if (views.some((view) => wrongPlugAlarm(state.read(), view) !== null))
    await state.update((s) => {
      for (const view of views) recordWrongPlugs(s, view);
    });
  return seen;
}

/** Returns the state without remembered copies of these containers, so that they are read again. */
function withoutCachedCopies(state: State, names: ReadonlySet<string>): State {
  const guests = Object.entries(state.containers).map(([name, record]) =>
    names.has(name) ? ([name, { ...record, resting: {}, running: {} }] as const) : ([name, record] as const),
  );
  return { ...state, containers: Object.fromEntries(guests) };
}
