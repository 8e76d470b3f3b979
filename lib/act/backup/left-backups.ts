/** Finds the backups that ProxWarden has made of deleted copies, which no job prunes, and records them for `status`. */

import type { PruneEntry } from '../../decide/backups/prune.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { ActContext } from '../operation/context.ts';
import type { GuestBackups } from './list.ts';
import { planPrune } from './prune.ts';

const KEEP_NONE = { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };

/**
 * As in `backup prune`, a backup stays if it may contain unique data, or if the current copy has none. `existing`: the
 * vmids of the old copies that remain. Throws BlockedError if the current copy is ambiguous.
 */
export function backupsOfDeletedCopies(
  context: ActContext,
  guest: ProtectedGuest,
  found: GuestBackups,
  existing: readonly number[],
): PruneEntry[] {
  const inUse = new Set([guest.vmid, found.current.vmid, ...existing]);
  return planPrune(context, guest, found, { keep: KEEP_NONE, all: false }).filter(
    ({ remove, backup }) => remove && !inUse.has(backup.vmid),
  );
}

/** `ownStorages`: the service deletes the backups there as newer ones arrive, so they need no command. */
export async function recordLeftBackups(
  { state }: ActContext,
  { name }: ProtectedGuest,
  entries: readonly PruneEntry[],
  ownStorages: readonly string[],
): Promise<void> {
  const volids = entries
    .map(({ backup }) => backup.volid)
    .filter((volid) => !ownStorages.includes(storageOf(volid)));
  if (volids.length === 0 && state.read().containers[name]?.leftBackups === undefined) return;
  await state.update(({ containers }) => {
    const record = containers[name];
    if (record !== undefined) record.leftBackups = volids.length === 0 ? undefined : volids;
  });
}
