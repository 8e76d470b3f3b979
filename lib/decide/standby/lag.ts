/** Measures how far a standby is behind its guest's backups, and decides whether a failover accepts that. Pure. */

import type { Observation } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { Standby } from '../../model/copies/standby.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { chooseBackup } from '../backups/choose.ts';
import { knownMacs } from '../backups/identity.ts';
import { usableStandbys } from './choose.ts';

/** The backup that a standby is compared with: the one that a failover would restore. */
export function newestBackup(
  guest: ProtectedGuest,
  current: Copy,
  observation: Observation,
  record: GuestState | undefined,
): BackupView | null {
  const macs = knownMacs(guest, current, observation, record);
  return chooseBackup(observation.backups, { guest, current, macs, now: observation.at }).chosen;
}

/** The additional data loss (ms) if the standby is started instead of restoring `newest`. */
export function standbyLagMs(
  { source, backupAt }: Pick<Standby, 'source' | 'backupAt'>,
  newest: Pick<BackupView, 'volid' | 'at'> | null,
): number {
  if (newest === null || archiveOf(newest.volid) === archiveOf(source)) return 0;
  return Math.max(newest.at - backupAt, 0);
}

export function isLagAccepted({ standby }: Pick<ProtectedGuest, 'standby'>, lagMs: number): boolean {
  return lagMs <= (standby?.maxLagMs ?? 0);
}

/** The lag (ms) of the guest's newest usable standby; null: the observation shows none. */
export function observedLagMs(
  guest: ProtectedGuest,
  current: Copy | null,
  observation: Observation,
  record: GuestState | undefined,
): number | null {
  if (guest.standby === undefined || current === null) return null;
  const macs = knownMacs(guest, current, observation, record);
  const [standby] = usableStandbys(guest, observation, macs).ready;
  if (standby === undefined) return null;
  return standbyLagMs(standby, newestBackup(guest, current, observation, record));
}

/** Whether a standby is recent enough for a failover, which shortens the grace period of its guest's node. */
export function hasRecentStandby(...given: Parameters<typeof observedLagMs>): boolean {
  const lagMs = observedLagMs(...given);
  return lagMs !== null && isLagAccepted(given[0], lagMs);
}
