/**
 * Notices without an API call that a frequent job may have stopped. Every run reads the used space of the storages, and
 * each backup changes it. A stall only brings the daily check forward, which then measures the gaps. Pure.
 */
import { isFrequentStorage } from '../../../../model/cluster/frequent-storage.ts';
import type { Observation } from '../../../../model/cluster/observation.ts';
import type { State } from '../../../../model/state/state.ts';
import type { DoctorFacts } from '../facts.ts';
import { isFrequentJob } from './job-interval.ts';

type StorageWrites = NonNullable<State['storageWrites']>;

const STALL_MS = 20 * 60_000;
/** A datastore that shares its file system changes all the time, which is not worth a write of the state in each run. */
const MIN_STEP_MS = 4 * 60_000;

/** The `cluster/storage` of each enabled frequent job. */
export function frequentJobStorages({ clusters }: DoctorFacts): string[] {
  return Object.entries(clusters).flatMap(([cluster, { jobs }]) =>
    (jobs ?? []).flatMap((job) =>
      job.enabled && isFrequentJob(job) ? [`${cluster}/${job.storage ?? ''}`] : [],
    ),
  );
}

/** The records of the five-minute job's storages, which need no daily check to be known, and of those in `watched`. */
export function nextStorageWrites(
  before: StorageWrites,
  watched: readonly string[],
  { clusters }: Pick<Observation, 'clusters'>,
  now: number,
): StorageWrites {
  const used = new Map<string, number>();
  for (const { cluster, storages } of Object.values(clusters))
    for (const { storage, used: bytes } of storages) {
      const key = `${cluster}/${storage}`;
      if (isFrequentStorage(storage) || watched.includes(key))
        used.set(key, Math.max(used.get(key) ?? 0, bytes ?? 0));
    }
  const entries = [...used].map(([key, bytes]) => {
    const last = before[key];
    const isSame = last !== undefined && (last.used === bytes || Math.abs(now - last.at) < MIN_STEP_MS);
    return [key, isSame ? last : { used: bytes, at: now }] as const;
  });
  // A cluster that does not respond keeps its records.
  const unseen = Object.entries(before).filter(([key]) => watched.includes(key) && !used.has(key));
  return Object.fromEntries([...unseen, ...entries]);
}

/** The records with their stalls marked as checked. They equal `writes` unless a stall is new. */
export function withStallsChecked(writes: StorageWrites, now: number): StorageWrites {
  return Object.fromEntries(
    Object.entries(writes).map(([key, last]) => [
      key,
      now - last.at < STALL_MS ? last : { ...last, isChecked: true },
    ]),
  );
}
