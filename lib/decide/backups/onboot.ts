/** Determines the `onboot` that a guest's next copy gets. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { isRetired } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { createdAtByHostClock } from './clocks.ts';
import { identifyBackup, knownMacs } from './identity.ts';

/**
 * The newest known `onboot` of the current copy: from its config, or else from the state or a backup, whichever is more
 * recent. The state's value may be an hour old. Null: it is not known.
 */
export function newestOnboot(
  guest: ProtectedGuest,
  current: Copy,
  observation: Observation,
  record: GuestState | undefined,
): boolean | null {
  // ProxWarden has turned it off, or has yet to turn it on.
  if (record?.onbootOwed === true) return true;
  const detail = detailOfCopy(observation, current);
  if (detail !== undefined && !isRetired(detail)) return detail.onboot;
  const rules = { guest, current, macs: knownMacs(guest, current, observation, record) };
  const archived = observation.backups.flatMap((backup) =>
    // A move turns the source's onboot off, and may be rolled back after a job has backed it up.
    backup.archived === null || isRetired(backup.archived) || identifyBackup(backup, rules).kind !== 'current'
      ? []
      : [{ onboot: backup.archived.onboot, readAt: createdAtByHostClock(backup) }],
  );
  const cached = record?.identity == null ? [] : [record.identity];
  return [...cached, ...archived].toSorted((a, b) => b.readAt - a.readAt)[0]?.onboot ?? null;
}
