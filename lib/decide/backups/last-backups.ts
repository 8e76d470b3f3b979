/** Remembers each guest's newest backup. A node of two can state the data loss from it, even if it can read nothing. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { isKeptArchive } from '../../model/copies/kept-archive.ts';
import type { State } from '../../model/state/state.ts';
import { HOUR_MS } from '../../util/units.ts';
import { createdAtByHostClock } from './clocks.ts';

/** An unchanged entry is written again after this time. */
const RENEW_MS = HOUR_MS;

type Known = Pick<State, 'lastBackups' | 'containers' | 'clusters'>;

/** The entries that these backups change. */
export function changedLastBackups(
  { lastBackups, containers, clusters }: Known,
  backups: readonly BackupView[],
  readAt: number,
): NonNullable<State['lastBackups']> {
  const usable = backups.filter(
    ({ unfinished, verification, notes }) =>
      unfinished === null && verification !== 'failed' && !isKeptArchive(notes),
  );
  return Object.fromEntries(
    Object.entries(containers).flatMap(([name, { current }]) => {
      if (current === null || clusters[current.cluster]?.nodes.length !== 2) return [];
      const own = usable.filter(({ vmid, cluster }) => vmid === current.vmid && cluster === current.cluster);
      const at = Math.max(...own.map(createdAtByHostClock));
      const known = lastBackups?.[name];
      const isKnown = known?.at === at && readAt - known.readAt < RENEW_MS;
      return own.length === 0 || isKnown ? [] : [[name, { at, readAt }]];
    }),
  );
}

/**
 * The oldest of the guests' newest backups. `isUpTo`: some are newer, or may be by now. The failover of a node leaves out
 * the guests that were stopped manually, so they count only if there is no other.
 */
export function lastBackupOf(
  { lastBackups, containers }: Known,
  all: readonly string[],
  now: number,
): { readonly backupAt?: number; readonly isUpTo?: boolean } {
  const moved = all.filter((name) => containers[name]?.stoppedByHand == null);
  const guests = moved.length > 0 ? moved : all;
  const known = guests.flatMap((name) => lastBackups?.[name] ?? []);
  if (known.length === 0 || known.length < guests.length) return {};
  const isUpTo = known.length > 1 || known.some(({ readAt }) => now - readAt > 2 * RENEW_MS);
  return { backupAt: Math.min(...known.map(({ at }) => at)), isUpTo };
}
