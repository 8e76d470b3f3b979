/**
 * With `backup.copy`, each node has a storage that no other node has. A guest's keeper is the node that keeps copies of
 * its backups there. This decides which node that is, and how much space must stay free on it. Pure.
 */

import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { TransferProblem } from '../../model/state/copying.ts';
import type { State } from '../../model/state/state.ts';
import { getOwn } from '../../util/lists.ts';

/** A storage that only this node has. */
export interface NodeStorage {
  readonly node: string;
  readonly storage: string;
}

/** The guest's storages that take part in the copying, in the inventory's order. Empty without `backup.copy`. */
export function nodeStoragesOf(
  guest: ProtectedGuest,
  view: Pick<ClusterView, 'cluster' | 'storages'> | undefined,
): NodeStorage[] {
  if (guest.backup.copy === undefined || view?.cluster !== guest.cluster) return [];
  return backupStoragesIn(guest, view.cluster).flatMap((storage) => {
    const [only, second] = view.storages.filter((each) => each.storage === storage);
    return only === undefined || only.shared || second !== undefined ? [] : [{ node: only.node, storage }];
  });
}

export function storageOfNode(
  guest: ProtectedGuest,
  view: Pick<ClusterView, 'cluster' | 'storages'> | undefined,
  node: string,
): string | undefined {
  return nodeStoragesOf(guest, view).find((each) => each.node === node)?.storage;
}

/** The keeper while the guest is on `node`: its first target with such a storage, preferably one that responds. Null also with `keep: 0`. */
export function keeperOf(
  guest: ProtectedGuest,
  view: ClusterView | undefined,
  node: string,
): NodeStorage | null {
  if (guest.backup.copy?.keep === 0) return null;
  const others = nodeStoragesOf(guest, view).filter((each) => each.node !== node);
  const targets = guest.nodes.flatMap((target) =>
    others.filter((each) => target.cluster === guest.cluster && each.node === target.node),
  );
  // The home node is a target even if `nodes` does not list it.
  const candidates = targets.length > 0 ? targets : others;
  return candidates.find((each) => apiResponds(view, each.node)) ?? candidates[0] ?? null;
}

/** The storage of `target` to which a new backup on `storage` is copied; undefined: none is, or none needs to be. */
export function transferDestination(
  guest: ProtectedGuest,
  view: ClusterView | undefined,
  storage: string,
  target: string,
): string | undefined {
  const isOfAnother = nodeStoragesOf(guest, view).some(
    (each) => each.storage === storage && each.node !== target,
  );
  return isOfAnother ? storageOfNode(guest, view, target) : undefined;
}

/** Why no new backup of the guest reaches its keeper; undefined: no attempt has failed. */
export function transferProblemOf(
  { keepers, containers }: Pick<State, 'keepers' | 'containers'>,
  guest: ProtectedGuest,
): TransferProblem | undefined {
  const { copy } = guest.backup;
  if (guest.mode !== 'protect' || copy === undefined || copy.keep === 0) return undefined;
  const { unsaved } = getOwn(containers, guest.name) ?? {};
  if (copy.nightly && unsaved !== undefined) return { ...unsaved, failures: 1, isAlerted: true };
  const records = backupStoragesIn(guest, guest.cluster).flatMap(
    (storage) => keepers?.[`${guest.cluster}/${storage}`] ?? [],
  );
  return [
    ...records.map(({ sharing }) => sharing),
    ...records.map(({ problems }) => getOwn(problems, guest.name)),
  ].find((problem) => problem !== undefined);
}
