/** Lists the backups of guests that may need a failover, including those of the copies that they were restored from. */
import { chooseBackup } from '../decide/backups/choose.ts';
import { backupListProblem } from '../decide/backups/fresh-backup.ts';
import { knownMacs } from '../decide/backups/identity.ts';
import { guestForCluster } from '../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../decide/copies/find-copies.ts';
import type { Copy } from '../model/decision.ts';
import type { ProtectedGuest } from '../model/inventory/inventory.ts';
import type { Observation } from '../model/cluster/observation.ts';
import type { BackupView } from '../model/cluster/storage.ts';
import { vmidOfVolid } from '../model/cluster/volid.ts';
import { readBackupStorage } from './backups.ts';
import type { ObserveInput } from './input.ts';

/**
 * Reads the backups of the `due` guests with one listing per storage, regardless of the number of guests. If a copy has
 * no backup yet, a second listing finds those of the copy that it was restored from.
 */
export async function readDueBackups(
  input: ObserveInput,
  observation: Observation,
  due: readonly ProtectedGuest[],
): Promise<BackupView[]> {
  if (due.length === 0) return [];
  const { state, runtime } = input;
  const subjects = due.map((guest) => {
    const { current } = copiesOf(guest, observation, state.containers[guest.name]);
    const macs = current === null ? [] : knownMacs(guest, current, observation, state.containers[guest.name]);
    return { guest, current, macs };
  });
  const named = input.requestedBackup === undefined ? null : vmidOfVolid(input.requestedBackup);
  const own = await listBackups(input, observation, subjects, ({ vmid }) => [
    vmid,
    ...(named === null ? [] : [named]),
  ]);
  const now = runtime.clock.now();
  const lackingBackup = subjects.filter(({ guest, current, macs }) => {
    const source = current?.source === undefined ? null : vmidOfVolid(current.source);
    if (current === null || source === null || source === current.vmid || source === named) return false;
    if (backupListProblem(observation, guest, current) !== null) return false;
    const { chosen, tooOld } = chooseBackup(own, { guest, current, macs, now });
    return chosen === null && tooOld === null;
  });
  const earlier = await listBackups(input, observation, lackingBackup, ({ source }) => {
    const vmid = source === undefined ? null : vmidOfVolid(source);
    return vmid === null ? [] : [vmid];
  });
  return [...own, ...earlier];
}

interface BackupSubject {
  readonly guest: ProtectedGuest;
  readonly current: Copy | null;
  readonly macs: readonly string[];
}

/**
 * Lists backups on the guests' backup storages. `vmidsOf` returns the vmids to search for, given a guest's current
 * copy.
 */
async function listBackups(
  { state, apis, signal }: ObserveInput,
  observation: Observation,
  subjects: readonly BackupSubject[],
  vmidsOf: (current: Copy) => readonly number[],
): Promise<BackupView[]> {
  const stores = new Map<string, { cluster: string; storage: string; wanted: Map<number, string[]> }>();
  for (const { guest, current, macs } of subjects)
    // The target's cluster must have access to the same backup, and is the only one to query when the source's cluster
    // does not respond.
    for (const cluster of new Set([
      current?.cluster ?? guest.cluster,
      ...guest.nodes.map((t) => t.cluster),
    ])) {
      const { storage } = guestForCluster(guest, cluster).backup;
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
      const { backups, problem } = await readBackupStorage({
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
