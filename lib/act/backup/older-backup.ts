/** Chooses the backup that replaces an unreadable one during a failover (decide/backups/chunk-search.ts). */

import {
  byPreference,
  chooseBackup,
  type BackupChoice,
  type BackupRules,
} from '../../decide/backups/choose.ts';
import { nextToRestore, usableInGroup } from '../../decide/backups/chunk-search.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { nextToInspect, RECENT_BACKUPS } from '../../decide/backups/to-inspect.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { isSameBackup } from '../../model/inventory/backup-storages.ts';
import { nodesWithStorage } from '../../observe/backups/backups.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { OperationContext } from '../operation/steps.ts';

/** The guest's backups as listed now. Their configs are read on demand. */
export interface BackupListing {
  readonly rules: BackupRules;
  readonly backups: readonly BackupView[];
  /** The backup whose restore has failed; undefined: it is no longer listed. */
  readonly failed: BackupView | undefined;
  readonly inspect: (backup: BackupView) => Promise<BackupView>;
}

export async function listAround(
  context: OperationContext,
  { from: current }: FailoverAction,
  failed: string,
): Promise<BackupListing> {
  const { apis, guest, runtime, signal, state } = context;
  const observation = await observeGuestFresh(context, guest, {
    requestedBackup: failed,
    restoreFailed: true,
  });
  const { backups, clusters } = observation;
  const macs = knownMacs(guest, current, observation, state.read().containers[guest.name]);
  return {
    rules: { guest, current, macs, now: runtime.clock.now() },
    backups,
    failed: backups.find(({ volid }) => isSameBackup(guest, volid, failed)),
    async inspect(backup) {
      if (backup.archived !== null) return backup;
      const [api, view] = [apis.get(backup.cluster), clusters[backup.cluster]];
      const [node] = view === undefined ? [] : nodesWithStorage(view, backup.storage).nodes;
      if (api === undefined || node === undefined) return { ...backup, problem: 'no node can read it' };
      try {
        return { ...backup, archived: await api.archivedConfig(node, backup.volid, { signal }) };
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
        return { ...backup, problem: `its config cannot be read: ${messageOf(error)}` };
      }
    },
  };
}

/** The best backup before the failed one. During a search for an intact snapshot, it is the search's next one. */
export async function chooseOlderBackup(
  { op, guest }: OperationContext,
  listing: BackupListing,
): Promise<Pick<BackupChoice, 'chosen' | 'tooOld'>> {
  const { backups, failed, rules, inspect } = listing;
  // Newer backups were skipped or are unusable.
  let older = backups.filter((b) =>
    failed === undefined ? b.at < (op.data.backupAt ?? rules.now) : byPreference(guest)(failed, b) < 0,
  );
  const probe = await nextInSearch(listing, older, op.data.search);
  // Another storage may have a backup that is newer than the search's next one.
  if (probe !== null)
    older = [probe, ...older.filter((b) => b.storage !== probe.storage && b.at >= probe.at)];
  for (;;) {
    const unread = nextToInspect(older, { ...rules, atLeast: 0 });
    if (unread.length === 0) return chooseBackup(older, rules);
    older = await Promise.all(
      older.map(async (backup) => (unread.includes(backup) ? inspect(backup) : backup)),
    );
  }
}

/** Null: there is no search, or no snapshot is left in the failed one's group. */
async function nextInSearch(
  { failed, rules, inspect }: BackupListing,
  older: readonly BackupView[],
  search: OperationContext['op']['data']['search'],
): Promise<BackupView | null> {
  if (search === undefined || failed === undefined) return null;
  let candidates = usableInGroup(older, failed, rules);
  // A snapshot may turn out to be another guest's.
  for (let reads = 0; reads < RECENT_BACKUPS; reads += 1) {
    const next = nextToRestore(candidates, search);
    if (next === undefined) break;
    const { chosen } = chooseBackup([await inspect(next)], rules);
    if (chosen !== null) return chosen;
    candidates = candidates.filter((candidate) => candidate !== next);
  }
  return null;
}
