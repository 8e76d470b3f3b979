/** Finds guests whose backup is to be repeated, because it failed or could only be written to the guest's own node. */

import { hasHungTonight, isKnownNotToFit } from '../../decide/backups/nightly.ts';
import { backupDestinations, type BackupDestination } from '../../decide/backups/storages.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { withStorageHosts } from '../../observe/backups/storage-hosts.ts';
import { messageOf, rethrowUnlessExpected } from '../../util/errors.ts';
import { MINUTE_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { findDestinations } from './destination.ts';

/** After a failed attempt. A storage that appears active may hang, so it is not queried in every run. */
const RETRY_MS = 15 * MINUTE_MS;

/**
 * The next guest to back up, recorded as tried; null: none is due. `mayRun`: whether a guest is healthy, and neither
 * busy nor suspended.
 */
export async function claimOwedBackup(
  context: ActContext,
  observation: Observation,
  mayRun: (name: string) => boolean,
): Promise<ProtectedGuest | null> {
  const { containers } = context.state.read();
  for (const guest of Object.values(context.inventory.guests)) {
    const record = containers[guest.name];
    if (record?.owedBackup === undefined || guest.mode === 'off' || !mayRun(guest.name)) continue;
    if (await claim(context, observation, guest, record)) return guest;
  }
  return null;
}

async function claim(
  context: ActContext,
  observation: Observation,
  guest: ProtectedGuest,
  { current, unsaved, owedBackup: owed }: GuestState,
): Promise<boolean> {
  const { state, apis, runtime, reporter, signal } = context;
  const now = runtime.clock.now();
  if (owed === undefined || current?.cluster !== owed.cluster || current.vmid !== owed.vmid) return false;
  if (owed.triedAt !== undefined && Math.abs(now - owed.triedAt) < RETRY_MS) return false;
  const view = observation.clusters[current.cluster];
  if (!apiResponds(view, current.node) || hasHungTonight(unsaved, now)) return false;
  const isTooLarge = isKnownNotToFit(guest, { current, unsaved }, view, now);
  const helps = ({ isLocal }: BackupDestination): boolean => !isLocal || (owed.has === 'none' && !isTooLarge);
  try {
    const seen = await withStorageHosts({ ...context, state: state.read() }, observation, [
      { guest, current },
    ]);
    if (!backupDestinations(guest, current, seen, []).some(helps)) return false;
    // A node runs one backup at a time.
    const running = await apis.get(current.cluster)?.runningTasks(current.node, 'vzdump', { signal });
    if (running?.length !== 0) return false;
    await state.update((s) => {
      const entry = s.containers[guest.name]?.owedBackup;
      if (entry !== undefined) entry.triedAt = now;
    });
    return (await findDestinations(context, guest, current)).some(helps);
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    const text = `cannot repeat the backup yet: ${messageOf(error)}`;
    reporter.report({ kind: 'note', level: 'warn', container: guest.name, text });
    return false;
  }
}
