/** Which archives a failback may delete from the nodes' own storages, if a new one needs their space. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { chooseBackup } from './choose.ts';
import { MIN_SIZE_RATIO } from './damaged.ts';
import type { NodeStorage } from './keepers.ts';
import { isCopiedOrOwn } from './notes.ts';
import { prunePlan, type PruneRules } from './prune.ts';

const KEEP_NONE = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };

export interface Superseded {
  readonly backup: BackupView;
  /** A failure of the current copy's node would be recovered from it. */
  readonly isLast: boolean;
}

/**
 * The archives that ProxWarden has made or copied, and whose data the current copy has, oldest first. The last one on
 * another node comes at the end. `protectedByUs`: the volids whose protection is not the owner's.
 */
export function supersededArchives(
  backups: readonly BackupView[],
  storages: readonly NodeStorage[],
  protectedByUs: readonly string[],
  rules: Omit<PruneRules, 'keep' | 'all'>,
): Superseded[] {
  const nodeOf = ({ storage }: BackupView): string | undefined =>
    storages.find((each) => each.storage === storage)?.node;
  const listed = backups.filter((each) => nodeOf(each) !== undefined).toSorted((a, b) => a.at - b.at);
  const unprotected = listed.map((each) =>
    protectedByUs.includes(each.volid) ? { ...each, protected: false } : each,
  );
  const ours = unprotected.filter((each) => isCopiedOrOwn(each.notes) && !each.protected);
  const elsewhere = unprotected.filter((each) => nodeOf(each) !== rules.current.node);
  const { chosen, tooOld } = chooseBackup(elsewhere, { ...rules, ownOnly: true });
  const own = chosen ?? tooOld;
  const removable = prunePlan(unprotected, { ...rules, all: true, keep: KEEP_NONE }).flatMap(
    ({ backup, remove }) => (remove ? backup : []),
  );
  // A much smaller archive may be truncated, so it replaces none.
  const isReplaced = (old: BackupView): boolean =>
    removable.includes(old) &&
    listed.some(({ at, size }) => at > old.at && size >= old.size * MIN_SIZE_RATIO);
  const last = (own ?? elsewhere.findLast(isReplaced))?.volid;
  const volids = ours.filter((each) => each.volid === last || isReplaced(each)).map(({ volid }) => volid);
  return listed
    .filter(({ volid }) => volids.includes(volid))
    .map((backup) => ({ backup, isLast: backup.volid === last }))
    .toSorted((a, b) => Number(a.isLast) - Number(b.isLast));
}
