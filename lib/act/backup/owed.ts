/** Finds guests whose backup is to be repeated, because it failed or could only be written to the guest's own node. */

import { createdAtByHostClock } from '../../decide/backups/clocks.ts';
import { hasHungTonight, isKnownNotToFit } from '../../decide/backups/nightly.ts';
import { backupDestinations, type BackupDestination } from '../../decide/backups/storages.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { hasSeveralStorages } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { withStorageHosts } from '../../observe/backups/storage-hosts.ts';
import { messageOf, rethrowUnlessExpected } from '../../util/errors.ts';
import { DAY_MS, MINUTE_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { findDestinations, recordOwedBackup } from './destination.ts';

/** After a failed attempt. A storage that appears active may hang, so it is not queried in every run. */
const RETRY_MS = 15 * MINUTE_MS;

/** Doubles with each failed backup, because one may stop its guest, or take hours. */
function retryDelayMs(attempts = 0): number {
  return Math.min(RETRY_MS * 2 ** Math.max(attempts - 1, 0), DAY_MS);
}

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
  if (owed.triedAt !== undefined && Math.abs(now - owed.triedAt) < retryDelayMs(owed.attempts)) return false;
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
    await updateOwed(context, guest, { triedAt: now });
    if (!hasSeveralStorages(guest) && (await hasBackup(context, guest, current))) {
      await recordOwedBackup(context, guest, current, null);
      return false;
    }
    if (!(await findDestinations(context, guest, current)).some(helps)) return false;
    await updateOwed(context, guest, { attempts: (owed.attempts ?? 0) + 1 });
    return true;
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    const text = `cannot repeat the backup yet: ${messageOf(error)}`;
    reporter.report({ kind: 'note', level: 'warn', container: guest.name, text });
    return false;
  }
}

async function updateOwed(
  { state }: ActContext,
  { name }: ProtectedGuest,
  fields: Partial<GuestState['owedBackup']>,
): Promise<void> {
  await state.update((s) => void Object.assign(s.containers[name]?.owedBackup ?? {}, fields));
}

/** Whether a job or an operator has backed the copy up meanwhile. Its vmid may have older backups. */
async function hasBackup(context: ActContext, guest: ProtectedGuest, copy: Copy): Promise<boolean> {
  const { backups } = await observeGuestFresh(context, guest, { services: false, placement: false });
  return backups.some(
    (backup) =>
      backup.cluster === copy.cluster &&
      backup.vmid === copy.vmid &&
      backup.unfinished === null &&
      backup.verification !== 'failed' &&
      createdAtByHostClock(backup) > copy.since,
  );
}
