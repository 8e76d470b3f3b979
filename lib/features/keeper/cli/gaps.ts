/** Compares the guests with their archives, so that a gap in their backups is reported whatever has caused it. */

import { recordUnsaved } from '../../../act/operation/reserve.ts';
import type { FinishedRun } from '../../../cli/run/housekeeping.ts';
import type { Session } from '../../../cli/session.ts';
import { isNightly, nightAround } from '../../../decide/backups/nightly.ts';
import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { BackupGaps } from '../../../model/state/nightly.ts';
import type { State } from '../../../model/state/state.ts';
import { orUnknown } from '../../../util/errors.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { abandonedGuests, whyLate } from '../decide/gaps.ts';
import { readNewestBackupTime } from '../observe/newest-backup.ts';
import { readBackupStock } from '../observe/stock.ts';

const CHECK_MS = 30 * MINUTE_MS;

export async function findBackupGaps(session: Session, run: FinishedRun): Promise<void> {
  const { inventory, state, runtime, apis, signal, operations } = session;
  for (const view of Object.values(run.observation.clusters)) {
    const { cluster } = view;
    const [api, before, at] = [apis.get(cluster), state.read().backupGaps?.[cluster], runtime.clock.now()];
    const guests = Object.values(inventory.guests).filter((guest) => guest.cluster === cluster);
    const isDue =
      before === undefined
        ? guests.some(({ backup }) => backup.copy?.nightly === true)
        : Math.abs(at - before.at) >= CHECK_MS;
    if (!isDue || api === undefined || !view.quorate || (view.outdated ?? []).length > 0) continue;
    if (operations.running().some(({ kind }) => kind === 'failover')) return;
    const late = await reportLate(session, run, guests.filter(isNightly), before?.late ?? {});
    const stock = await orUnknown(readBackupStock(api, signal), signal);
    const found = stock === undefined ? [] : abandonedGuests(inventory, state.read(), cluster, stock);
    // What cannot be read ends no alert.
    const isComplete = stock !== undefined && view.nodes.every(({ name }) => apiResponds(view, name));
    const known = isComplete ? [] : (before?.abandoned ?? []);
    const abandoned = [...known, ...found.filter(({ label }) => !known.some((each) => each.label === label))];
    await state.update((s) => {
      s.backupGaps = { ...s.backupGaps, [cluster]: { at, inventory: inventory.digest, late, abandoned } };
    });
  }
}

/** Returns the guests that lack the backup of this night, and raises the alert for those that have waited too long. */
async function reportLate(
  session: Session,
  { observation }: FinishedRun,
  guests: readonly ProtectedGuest[],
  before: BackupGaps['late'],
): Promise<BackupGaps['late']> {
  const { state, runtime, apis, signal } = session;
  const late: BackupGaps['late'] = {};
  for (const guest of guests) {
    const [record, api, now] = [
      state.read().containers[guest.name],
      apis.get(guest.cluster),
      runtime.clock.now(),
    ];
    if (record?.current?.cluster !== guest.cluster || record.unsaved !== undefined || api === undefined)
      continue;
    const { current, nightly } = record;
    const { node, vmid } = current;
    const night = nightAround(now);
    const isDone = nightly?.dueAt === night.until && nightly.attempts === 0;
    if (isDone || !apiResponds(observation.clusters[guest.cluster], node)) continue;
    const newestAt = Math.max(
      await readNewestBackupTime({ ...session, state: state.read() }, observation, { guest, current }),
      0,
    );
    if (newestAt >= night.since) continue;
    const since = before[vmid]?.newestAt === newestAt ? before[vmid].since : now;
    late[vmid] = { since, newestAt };
    if (isCatchingUp(state.read(), node, now)) continue;
    // Unread tasks excuse no delay, so the alert can only come sooner.
    const tasks = (await orUnknown(api.runningTasks(node, 'vzdump', { signal }), signal)) ?? [];
    const cause = whyLate({ guest, record, node, tasks, since }, now);
    if (cause !== null) await recordUnsaved({ ...session, guest }, cause);
  }
  return late;
}

/** A node that was off overnight has just begun its backups, so an alert can wait for the next comparison. */
function isCatchingUp({ containers }: State, node: string, now: number): boolean {
  return Object.values(containers).some(
    ({ current, nightly }) => current?.node === node && Math.abs(now - (nightly?.startedAt ?? 0)) < MINUTE_MS,
  );
}
