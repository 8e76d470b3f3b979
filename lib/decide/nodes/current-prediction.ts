/** Decides whether a prediction of a node's failure still applies. Pure. */

import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';
import type { Prediction } from '../../model/state/prediction.ts';
import type { State } from '../../model/state/state.ts';
import { recheckTime } from './recheck-after-return.ts';

interface Known {
  readonly inventory: Pick<Inventory, 'digest' | 'guests'>;
  readonly state: State;
  readonly observation: Observation | null;
  /** That of the last `doctor` or `audit` on this host. */
  readonly requested?: Prediction | null;
  readonly now: number;
}

/** Why a guest has no prediction. */
export type Unchecked =
  | { readonly kind: 'never' | 'inventory' | 'move' }
  | { readonly kind: 'offline' | 'returned' | 'maintenance'; readonly node: string }
  | { readonly kind: 'storage'; readonly storage: string };

type StoredBasis = NonNullable<Prediction['basis']>;
type Basis = { [Key in keyof StoredBasis]-?: NonNullable<StoredBasis[Key]> };

/** What a prediction depends on, as far as each poll sees it. */
export function basisOf(
  { digest, guests }: Known['inventory'],
  observation: Observation,
  state: State,
): Basis {
  const views = Object.values(observation.clusters);
  const maintenance = views.flatMap(({ cluster, nodes }) =>
    nodes.flatMap(({ name, maintenance: isInProxmox }) => {
      const place = nodeKey({ cluster, node: name });
      return isInProxmox === true || Object.hasOwn(state.maintenance, place) ? place : [];
    }),
  );
  const inactive = views.flatMap(({ cluster, storages }) =>
    [...new Set(Object.values(guests).flatMap((guest) => backupStoragesIn(guest, cluster)))].flatMap((id) => {
      const listed = storages.filter(({ storage }) => storage === id);
      return listed.length > 0 && !listed.some(({ active }) => active) ? `${cluster}/${id}` : [];
    }),
  );
  return { inventory: digest, offline: offlineNodeKeys(observation, state), maintenance, inactive };
}

/** The nodes (`cluster/node`) that are not online members of a quorum. An unreadable cluster has its last known ones. */
function offlineNodeKeys({ clusters }: Observation, state: Pick<State, 'clusters'>): string[] {
  return Object.values(clusters).flatMap(({ cluster, via, nodes }) => {
    const offline =
      via === null ? (state.clusters[cluster]?.nodes ?? []) : nodes.filter(({ online }) => !online);
    return offline.map(({ name }) => nodeKey({ cluster, node: name }));
  });
}

/** The newest prediction, unless its basis has changed since. */
export function currentPrediction(known: Known): Prediction | Unchecked {
  const { inventory, state, observation, requested, now } = known;
  // A daily check that could not run has replaced the result of one that may have known more.
  const isSuperseded = (requested?.at ?? 0) < (state.dailyCheck?.incompleteSince ?? 0);
  // A time in the future was recorded before the clock was set back.
  const made = [state.ahead, isSuperseded ? null : requested]
    .flatMap((each) => (each?.ifNodeDies === undefined || each.at > now + MAX_CLOCK_SKEW_MS ? [] : each))
    .toSorted((a, b) => b.at - a.at);
  const newest = made.find(({ basis }) => basis === undefined || basis.inventory === inventory.digest);
  if (newest === undefined) return { kind: made.length === 0 ? 'never' : 'inventory' };
  const before = newest.basis?.offline ?? [];
  const seen =
    observation === null || observation.at < newest.at ? undefined : basisOf(inventory, observation, state);
  const offline = seen?.offline ?? before;
  const lost = offline.find((place) => !before.includes(place));
  if (lost !== undefined) return { kind: 'offline', node: parseNodeKey(lost).node };
  // A daily check right after a return is repeated, since the node may not have been ready.
  const isRepeated = newest === state.ahead && recheckTime(state, now) !== null;
  const [last] = Object.entries(state.returned ?? {})
    .filter(([, { at }]) => at <= now && (isRepeated || at > newest.at))
    .toSorted(([, a], [, b]) => b.at - a.at);
  const returned = before.find((place) => !offline.includes(place)) ?? last?.[0];
  if (returned !== undefined) return { kind: 'returned', node: parseNodeKey(returned).node };
  return (seen && changeOfService(newest, seen)) ?? newest;
}

/** A node or a storage that has gone out of service since the prediction, or is back in service. */
function changeOfService({ basis }: Prediction, seen: Basis): Unchecked | undefined {
  const node = differenceOf(basis?.maintenance, seen.maintenance);
  if (node !== undefined) return { kind: 'maintenance', node: parseNodeKey(node).node };
  const storage = differenceOf(basis?.inactive, seen.inactive);
  return storage === undefined
    ? undefined
    : { kind: 'storage', storage: storage.slice(storage.indexOf('/') + 1) };
}

/** An entry that only one of the lists has. */
function differenceOf(before: readonly string[] | undefined, after: readonly string[]): string | undefined {
  return (
    after.find((each) => before?.includes(each) !== true) ?? before?.find((each) => !after.includes(each))
  );
}

/** A prediction is about the node that the guest was on. */
export function predictionFor(
  name: string,
  prediction: Prediction | Unchecked,
  { containers }: Pick<State, 'containers'>,
): Prediction | Unchecked {
  if ('kind' in prediction) return prediction;
  if ((containers[name]?.lastFailoverAt ?? 0) > prediction.at) return { kind: 'move' };
  if ((containers[name]?.current?.since ?? 0) > prediction.at) return { kind: 'move' };
  return prediction.ifNodeDies?.[name] === undefined ? { kind: 'never' } : prediction;
}
