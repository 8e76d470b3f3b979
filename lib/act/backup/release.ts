/**
 * Removes the protection that a failover left on its backup. A failover protects the backup until the copy has its own.
 * If that backup was created later, or the storage did not respond at the end, the protection outlasts its purpose.
 */
import type { BackupChoice } from '../../decide/backups/choose.ts';
import { isRecoveredAndBackedUp } from '../../decide/backups/pre-outage.ts';
import { volidInCluster } from '../../decide/copies/clusters-and-vmids.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf, storageOf } from '../../model/cluster/volid.ts';
import { stillProtectedBackups, removeBackupProtection } from './protect.ts';
import type { ActContext } from '../operation/context.ts';
import { beginManualOperation, endManualOperation } from '../operation/manual-operation.ts';
import { quorateApi, runStep, type OperationContext } from '../operation/steps.ts';
import type { StepNote } from '../../model/step-note.ts';
import { refreshKeptArchives } from './kept-archives.ts';

interface ReleaseInput {
  readonly guest: ProtectedGuest;
  /** The current copy, if it is in the guest's own cluster. */
  readonly at: Copy | null;
  /** The backup that a failover would choose now. */
  readonly choice: BackupChoice | null;
}

/**
 * Releases backups that are no longer needed. `guests`: their current status. A backup is needed until a failover would
 * choose another one, and the guest is neither busy nor in the error state.
 */
export async function releaseBackups(context: ActContext, guests: readonly ReleaseInput[]): Promise<void> {
  const { operations } = context.operations.list();
  const { containers, paused } = context.state.read();
  if (paused !== null) return;
  for (const { guest, at, choice } of guests) {
    const { name } = guest;
    const next = choice?.isEarlier === true ? undefined : choice?.chosen?.volid;
    const busy = operations.some((op) => op.status === 'running' && op.container === name);
    if (at === null || next === undefined || busy || containers[name]?.error != null) continue;
    await refreshKeptArchives(context, guest, at);
    if (choice?.chosen != null) await releasePreOutageBackups(context, name, choice.chosen);
    for (const volid of stillProtectedBackups(operations, name)) {
      if (archiveOf(volid) === archiveOf(next)) continue;
      const data = { volid, target: { cluster: at.cluster, node: at.node }, weProtected: true };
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
