/**
 * Removes the protection that a failover left on its backup. A failover protects the backup until the copy has its own.
 * If that backup was created later, or the storage did not respond at the end, the protection outlasts its purpose.
 */

import { chooseBackup } from '../../decide/backups/choose.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { nodeStoragesOf } from '../../decide/backups/keepers.ts';
import { isRecoveredAndBackedUp } from '../../decide/backups/pre-outage.ts';
import { volidInCluster } from '../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf, storageOf } from '../../model/cluster/volid.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { endOperation } from '../../model/phase.ts';
import type { StepNote } from '../../model/step-note.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { DAY_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { createOperation } from '../operation/create.ts';
import { beginManualOperation, endManualOperation } from '../operation/manual-operation.ts';
import { observeGuestsFresh } from '../operation/observe-fresh.ts';
import { quorateApi, runStep, type OperationContext } from '../operation/steps.ts';
import { refreshKeptArchives, mayHaveKeptArchives } from './kept-archives.ts';
import { stillProtectedBackups, removeBackupProtection } from './protect.ts';

/**
 * Releases, once a day, the backups that are no longer needed. A backup is needed until a failover would choose another
 * one, and the guest is neither busy nor in the error state. `isHeld`: whether a guest must be left alone now.
 */
export async function releaseBackups(context: ActContext, isHeld: (name: string) => boolean): Promise<void> {
  const { inventory, state, runtime } = context;
  const now = runtime.clock.now();
  const before = state.read();
  if (Math.abs(now - (before.releasedAt ?? now)) < DAY_MS || before.paused !== null) return;
  await state.update((s) => void (s.releasedAt = now));
  const { operations } = context.operations.list();
  const guests = Object.values(inventory.guests).filter((guest) => {
    const record = before.containers[guest.name];
    const mayHaveAny =
      (record?.kept ?? []).length > 0 ||
      stillProtectedBackups(operations, guest.name).length > 0 ||
      mayHaveKeptArchives(before, guest);
    return mayHaveAny && guest.mode !== 'off' && record?.error == null && !isHeld(guest.name);
  });
  if (guests.length === 0) return;
  const observation = await observeGuestsFresh(context, guests, { services: false });
  for (const guest of guests) {
    const record = before.containers[guest.name];
    const { current } = copiesOf(guest, observation, record);
    if (current === null) continue;
    const { chosen, isEarlier } = chooseBackup(
      observation.backups.filter(({ cluster }) => cluster === current.cluster),
      { guest, current, macs: knownMacs(guest, current, observation, record), now },
    );
    if (chosen === null || isEarlier === true) continue;
    await refreshKeptArchives(context, guest, current);
    await releasePreOutageBackups(context, guest.name, chosen);
    const owners = nodeStoragesOf(guest, observation.clusters[current.cluster]);
    for (const volid of stillProtectedBackups(operations, guest.name)) {
      const { node } = owners.find(({ storage }) => storage === storageOf(volid)) ?? current;
      if (archiveOf(volid) !== archiveOf(chosen.volid))
        await release(context, guest, { ...current, node }, volid);
    }
  }
}

/** Leaves a backup's protection to the operator who has asked for it, so that no release or failback removes it. */
export async function handOverProtection(
  context: ActContext,
  guest: ProtectedGuest,
  volid: string,
): Promise<void> {
  const isSame = (other: string): boolean => archiveOf(other) === archiveOf(volid);
  if (context.state.read().containers[guest.name]?.kept?.some((each) => isSame(each.volid)) === true)
    await context.state.update(({ containers: { [guest.name]: record } }) => {
      const kept = record?.kept?.filter((each) => !isSame(each.volid)) ?? [];
      if (record !== undefined) record.kept = kept.length === 0 ? undefined : kept;
    });
  if (!stillProtectedBackups(context.operations.list().operations, guest.name).some(isSame)) return;
  // The newest journal of a backup says whose protection it has.
  const reason = `${volid} stays protected until you unprotect it`;
  const op = createOperation(context, guest, { kind: 'prune', reason, action: null, data: { volid } });
  endOperation(op, 'done', context.runtime.clock.now());
  context.operations.save(op);
}

async function release(
  context: ActContext,
  guest: ProtectedGuest,
  { cluster, node }: Copy,
  volid: string,
): Promise<void> {
  const data = { volid, target: { cluster, node }, weProtected: true };
  const what = `${volid} no longer needs backup protection`;
  const own = beginManualOperation(
    context,
    guest,
    { kind: 'prune', reason: what, action: null, data },
    { what, steps: ['lift protection'] },
  );
  try {
    await runStep(own, { name: 'lift protection', run: unprotect });
    endManualOperation(own, 'done', own.op.steps.at(-1)?.note ?? '');
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    endManualOperation(own, 'failed', `${messageOf(error)}; next attempt tomorrow`);
  }
}

/**
 * Marks pre-outage backups for release by the next run, once the outage is over and a newer backup contains all data
 * written since.
 */
async function releasePreOutageBackups(
  { state, runtime }: ActContext,
  name: string,
  next: BackupView,
): Promise<void> {
  const now = runtime.clock.now();
  if (
    state.read().containers[name]?.kept?.some((backup) => isRecoveredAndBackedUp(backup, next, now)) !== true
  )
    return;
  await state.update((s) => {
    for (const backup of s.containers[name]?.kept ?? [])
      if (isRecoveredAndBackedUp(backup, next, now)) backup.released = true;
  });
}

async function unprotect(context: OperationContext): Promise<StepNote> {
  const { op, guest, signal } = context;
  const { target, volid } = op.data;
  if (target === null || volid === null) return { note: 'no backup protection to remove', result: 'skipped' };
  const api = await quorateApi(context, target.cluster);
  const here = volidInCluster(guest, target.cluster, volid);
  const listed = await api.backups(target.node, storageOf(here), { signal });
  if (listed.some((b) => b.volid === here && b.protected)) return removeBackupProtection(context);
  op.data.weProtected = false;
  return { note: `${here} is already unprotected or removed`, result: 'skipped' };
}
