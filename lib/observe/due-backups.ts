/** Lists the backups of containers in trouble, those of the copies that they were made from included. */
import { chooseBackup } from '../decide/backups/choose.ts';
import { unreadList } from '../decide/backups/fresh.ts';
import { knownMacs } from '../decide/backups/identity.ts';
import { containerIn } from '../decide/copies/clusters-and-vmids.ts';
import { incarnationsOf } from '../decide/copies/incarnations.ts';
import type { Incarnation } from '../model/decision.ts';
import type { Container } from '../model/inventory.ts';
import type { Observation } from '../model/observation.ts';
import type { BackupView } from '../model/storage.ts';
import { vmidOf } from '../model/volid.ts';
import { readStore } from './backups.ts';
import type { ObserveInput } from './input.ts';

/**
 * Reads the backups of the containers in trouble: one listing per storage, however many there are. If a copy has no backup of
 * its own, another listing finds those of the copy that it was made from.
 */
export async function readBackups(
  input: ObserveInput,
  observation: Observation,
  due: readonly Container[],
): Promise<BackupView[]> {
  if (due.length === 0) return [];
  const { state, runtime } = input;
  const followed = due.map((container) => {
    const { current } = incarnationsOf(container, observation, state.containers[container.name]);
    const macs =
      current === null ? [] : knownMacs(container, current, observation, state.containers[container.name]);
    return { container, current, macs };
  });
  const named = input.named === undefined ? null : vmidOf(input.named);
  const own = await listOf(input, observation, followed, ({ vmid }) => [
    vmid,
    ...(named === null ? [] : [named]),
  ]);
  const now = runtime.clock.now();
  const without = followed.filter(({ container, current, macs }) => {
    const source = current?.source === undefined ? null : vmidOf(current.source);
    if (current === null || source === null || source === current.vmid || source === named) return false;
    if (unreadList(observation, container, current) !== null) return false;
    const { chosen, tooOld } = chooseBackup(own, { container, current, macs, now });
    return chosen === null && tooOld === null;
  });
  const earlier = await listOf(input, observation, without, ({ source }) => {
    const vmid = source === undefined ? null : vmidOf(source);
    return vmid === null ? [] : [vmid];
  });
  return [...own, ...earlier];
}

interface Followed {
  readonly container: Container;
  readonly current: Incarnation | null;
  readonly macs: readonly string[];
}

/** Lists backups in the containers' storages. `vmidsOf` names the vmids to look for, by each container's current copy. */
async function listOf(
  { state, apis, signal }: ObserveInput,
  observation: Observation,
  followed: readonly Followed[],
  vmidsOf: (current: Incarnation) => readonly number[],
): Promise<BackupView[]> {
  const stores = new Map<string, { cluster: string; storage: string; wanted: Map<number, string[]> }>();
  for (const { container, current, macs } of followed)
    // A target's cluster has to see the very backup, and is the only one to ask when the source's cluster is silent.
    for (const cluster of new Set([
      current?.cluster ?? container.cluster,
      ...container.nodes.map((t) => t.cluster),
    ])) {
      const { storage } = containerIn(container, cluster).backup;
      const store = stores.get(`${cluster}/${storage}`) ?? {
        cluster,
        storage,
        wanted: new Map<number, string[]>(),
      };
      for (const vmid of current === null ? [] : vmidsOf(current))
        store.wanted.set(vmid, [...new Set([...(store.wanted.get(vmid) ?? []), ...macs])]);
      stores.set(`${cluster}/${storage}`, store);
    }
  const lists = await Promise.all(
    [...stores.values()].map(async ({ cluster, storage, wanted }) => {
      const view = observation.clusters[cluster];
      const api = apis.get(cluster);
      if (view === undefined || api === undefined || view.via === null) return [];
      const { backups, problem } = await readStore({
        api,
        view,
        storage,
        wanted,
        damaged: state.damagedBackups,
        signal,
      });
      if (problem !== null) {
        view.problems.push(problem);
        (observation.unlisted ??= []).push({ cluster, storage, why: problem });
      }
      return backups;
    }),
  );
  return lists.flat();
}
