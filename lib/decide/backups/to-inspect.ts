/**
 * Decides which backups' configs are read. Each read takes a second or more, and a frequent job leaves hundreds of
 * backups, so the search ends at the first one that a failover could use. Pure.
 */

import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { State } from '../../model/state/state.ts';
import { groupBy } from '../../util/lists.ts';
import { chooseBackup, isUninspected, type BackupRules } from './choose.ts';
import { createdAtByHostClock } from './clocks.ts';
import { identifyBackup, postdatesCopy } from './identity.ts';

/** Clusters may share a storage, so the newest backups of a vmid may belong to another guest. This ends the search. */
const SEARCH_MAX = 50;
/** How many backups of each vmid are read where more than the best one is needed. */
export const RECENT_BACKUPS = 20;

export interface BackupSearch extends Pick<BackupRules, 'guest' | 'current' | 'macs' | 'now'> {
  /** The last backup from before this time is needed too, so that it can be protected. */
  readonly outageSince?: number | undefined;
  /** A backup that an operator has named. */
  readonly requested?: string | undefined;
  /** Backups that some node has failed to read. The one before them is needed too. */
  readonly unreadable?: State['unreadableBackups'];
  /** How many of each vmid's newest backups are read in any case. Default 1. */
  readonly atLeast?: number | undefined;
}

/** The backups to read next, out of those that one storage lists for the guest's vmids; empty: the search is over. */
export function nextToInspect(listed: readonly BackupView[], search: BackupSearch): BackupView[] {
  const { outageSince, requested, unreadable = {}, atLeast = 1 } = search;
  const all = listed.filter(({ unfinished }) => unfinished === null).toSorted((a, b) => b.at - a.at);
  const readable = all.filter(({ volid }) => unreadable[archiveOf(volid)] === undefined);
  const beforeOutage = all.filter((backup) => createdAtByHostClock(backup) < (outageSince ?? -Infinity));
  const wanted = [
    ...[...groupBy(all, ({ vmid }) => vmid).values()].flatMap((group) => group.slice(0, atLeast)),
    ...all.filter(({ volid }) => requested !== undefined && archiveOf(volid) === archiveOf(requested)),
    ...[all, readable, beforeOutage].flatMap((some) => nextCandidates(some, search)),
  ];
  return [...new Set(wanted)].filter(isUninspected);
}

/** The unread backups that may be better than the best one so far. Each batch is as large as all before it. */
function nextCandidates(newestFirst: readonly BackupView[], search: BackupSearch): BackupView[] {
  const { guest, current } = search;
  const { chosen, tooOld, unclaimed, isClockWrong } = chooseBackup(newestFirst, search);
  if (isClockWrong === true) return [];
  const best = chosen ?? tooOld ?? unclaimed;
  const isOwn = best !== undefined && identifyBackup(best, search).kind !== 'retired';
  const mayBeBetter = (backup: BackupView): boolean =>
    best === undefined ||
    (backup.vmid === current.vmid && (isOwn ? backup.at > best.at : postdatesCopy(backup, current)));
  const unread = newestFirst.filter(isUninspected);
  const done = newestFirst.length - unread.length;
  const candidates = unread
    .filter(({ verification }) =>
      guest.backup.requireVerified ? verification === 'ok' : verification !== 'failed',
    )
    .filter(mayBeBetter)
    .slice(0, Math.max(Math.min(Math.max(done, 1), SEARCH_MAX - done), 0));
  // Without a backup of its own, a copy falls back to the one that it was restored from.
  const origin = isOwn
    ? []
    : unread.filter(({ volid }) => archiveOf(volid) === archiveOf(current.source ?? ''));
  return [...candidates, ...origin];
}
