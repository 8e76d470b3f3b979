/** Decides which archives a node deletes from its own storage. Pure. */

import { MIN_SIZE_RATIO } from '../../../decide/backups/damaged.ts';
import { isCopiedOrOwn } from '../../../decide/backups/notes.ts';
import { prunePlan, type PruneEntry, type PruneRules } from '../../../decide/backups/prune.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import { newestOwn } from './due.ts';

interface Storages {
  readonly own: string;
  readonly keeper: string;
  readonly keep: number;
}

type Rules = Omit<PruneRules, 'keep' | 'all'>;

/**
 * Only what ProxWarden has copied or made is deleted. Each node retains at most `keep` archives, and a node other than
 * the keeper only those that are newer than the keeper's.
 */
export function surplusArchives(
  backups: readonly BackupView[],
  storages: Storages,
  rules: Rules,
): PruneEntry[] {
  const entries = [storages.keeper, storages.own].flatMap((keeper) =>
    replacedBy(backups, { ...storages, keeper }, rules),
  );
  return [...new Map(entries.map((entry) => [entry.backup, entry])).values()];
}

/** Nothing is replaced until `keeper` has a backup of the current copy. */
function replacedBy(
  backups: readonly BackupView[],
  { own, keeper, keep }: Storages,
  rules: Rules,
): PruneEntry[] {
  const ofKeeper = backups.filter(({ storage }) => storage === keeper);
  const newest = newestOwn(ofKeeper, rules);
  if (newest === null) return [];
  const ours = backups.filter(({ storage, notes }) => storage === own && isCopiedOrOwn(notes));
  // Where a single archive remains, a truncated one would replace the last good one. The next one settles the doubt.
  const [previous] = [...ours, ...ofKeeper]
    .filter(({ at }) => at < newest.at)
    .toSorted((a, b) => b.at - a.at);
  if (newest.size < (previous?.size ?? 0) * MIN_SIZE_RATIO && (own !== keeper || keep === 1)) return [];
  const plan = (candidates: readonly BackupView[], last: number): PruneEntry[] =>
    prunePlan(candidates, {
      ...rules,
      all: true,
      keep: { last, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 },
    }).filter(({ remove }) => remove);
  if (own === keeper) return plan(ours, keep);
  // Retention applies per storage, so the keeper's archive has to appear on this one.
  const standIn = { ...newest, storage: own, protected: false };
  return plan([standIn, ...ours.filter(({ at }) => at <= newest.at)], 1).filter(
    ({ backup }) => backup !== standIn,
  );
}
