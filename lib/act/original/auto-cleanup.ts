/** For `cleanup: 7d`: automatically removes older copies without unique data (decide/leftovers/unique-data.ts). */

import { nodeStoragesOf } from '../../decide/backups/keepers.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import { copyKey, copyName } from '../../decide/copies/names.ts';
import { staysStopped } from '../../decide/copies/old-copies.ts';
import { removableEntries, type CleanupInput, type CleanupPlan } from '../../decide/leftovers/cleanup.ts';
import { volumeBytes } from '../../model/cluster/guest-config.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { toRun } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { LockedError, messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { DAY_MS, formatSize } from '../../util/units.ts';
import { backupsOfDeletedCopies, recordLeftBackups } from '../backup/left-backups.ts';
import { listGuestBackups } from '../backup/list.ts';
import type { ActContext } from '../operation/context.ts';
import { deleteSupersededCopies, observeForCleanup, planCleanup } from './cleanup.ts';
import { recordDueHandovers } from './record-handovers.ts';

const REMINDER_INTERVAL_MS = 30 * DAY_MS;
const KEPT = 'old copies are kept until you delete them: ';

/**
 * Checks one guest per run, and each at most once a day, because cleanup is never urgent. `held`: whether a guest is
 * busy or suspended. Failures are reported and retried the next day.
 */
export async function removeRedundantCopies(
  context: ActContext,
  observation: Observation,
  held: (name: string) => boolean,
): Promise<void> {
  const { inventory, runtime, state, reporter } = context;
  await recordDueHandovers(context, observation);
  const now = runtime.clock.now();
  const { containers } = state.read();
  const due = Object.values(inventory.guests).find((guest) => {
    const { name, mode, cleanupMs } = guest;
    const record = containers[name];
    if (mode !== 'protect' || cleanupMs == null || record === undefined || record.current === null)
      return false;
    const { current, clearedAt } = record;
    const isOldEnough = current.epoch > 0 && now - current.since >= cleanupMs;
    return (
      isOldEnough &&
      Math.abs(now - (clearedAt ?? 0)) >= DAY_MS &&
      record.verdict?.kind === 'healthy' &&
      !held(name) &&
      copiesOf(guest, observation, record).superseded.some((old) =>
        staysStopped(detailOfCopy(observation, old)),
      )
    );
  });
  if (due === undefined) return;
  await state.update((s) => {
    const record = s.containers[due.name];
    if (record !== undefined) record.clearedAt = now;
  });
  try {
    const terms = { afterMs: due.cleanupMs ?? undefined, accepts: () => false };
    const seen = await observeForCleanup(context, due);
    const plan = await planCleanup(context, seen, terms);
    const toDelete = removableEntries(plan);
    await remindOfOldCopies(context, due, plan);
    if (toDelete.length === 0) return;
    const { removed } = await deleteSupersededCopies(context, due, toDelete, {
      reason: 'automatic cleanup of old copies that contain no unique data',
      terms,
    });
    await noteLeftBackups(context, seen, removed);
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    // Another run is already cleaning up.
    if (error instanceof LockedError) return;
    const text = `cleanup of old copies failed (${messageOf(error)}); retrying tomorrow`;
    reporter.report({ kind: 'note', level: 'warn', container: due.name, text });
  }
}

/** `removed`: the keys of the deleted copies. */
async function noteLeftBackups(
  context: ActContext,
  { guest, copies, observation }: CleanupInput,
  removed: readonly string[],
): Promise<void> {
  const existing = copies.superseded.flatMap((old) => (removed.includes(copyKey(old)) ? [] : old.vmid));
  const ownStorages = nodeStoragesOf(guest, observation.clusters[guest.cluster]).map(
    ({ storage }) => storage,
  );
  try {
    const found = await listGuestBackups(context, guest, { all: false, own: true });
    await recordLeftBackups(
      context,
      guest,
      backupsOfDeletedCopies(context, guest, found, existing),
      ownStorages,
    );
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    const text = `cannot list the backups of the deleted copies (${messageOf(error)})`;
    const next = toRun(proxwarden('cleanup', guest.name, { backups: true }));
    context.reporter.report({ kind: 'note', level: 'warn', container: guest.name, text, next });
  }
}

/**
 * Periodically reports the copies that only an operator may delete, with their sizes. Most are left by node failures.
 */
async function remindOfOldCopies(
  { runtime, state, reporter }: ActContext,
  { name }: ProtectedGuest,
  { gates, entries }: CleanupPlan,
): Promise<void> {
  const now = runtime.clock.now();
  const remaining = entries.filter((e) => e.stays !== null && e.disks.length > 0);
  const { containers, returned } = state.read();
  const remindedAt = containers[name]?.keptToldAt ?? -Infinity;
  // The operator has just been advised to fail back, which replaces the original.
  if (remaining.some(({ old }) => now - (returned?.[nodeKey(old)]?.at ?? -Infinity) < DAY_MS)) return;
  if (remaining.length === 0 || gates.some((g) => !g.ok) || now - remindedAt < REMINDER_INTERVAL_MS) return;
  // What could not be searched is probably not unique, so it is reported only once after a move.
  const isOnlyUnverified = remaining.every(
    ({ contents }) => contents?.unique.every((data) => data.isUnverified) === true,
  );
  if (isOnlyUnverified && remindedAt > (containers[name]?.current?.since ?? 0)) return;
  await state.update((s) => {
    const record = s.containers[name];
    if (record !== undefined) record.keptToldAt = now;
  });
  const copies = remaining.map(({ old, disks, stays }) => {
    const bytes = volumeBytes({ mounts: [...disks] });
    return `${copyName(old)}${bytes === null ? '' : ` (${formatSize(bytes)})`}: ${stays ?? ''}`;
  });
  const next = advice`${toRun(proxwarden('cleanup', name, { 'dry-run': true }))}, which shows how to delete them`;
  const text = `${KEPT}${copies.join('; ')}`;
  const title = `${name}: old copies need manual cleanup`;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: name,
    title,
    text,
    next,
    [INTERNAL]: { about: { kind: 'old-copies', omitted: [KEPT] } },
  });
}
