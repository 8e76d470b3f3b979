/**
 * Cleans up after an interrupted backup. It leaves a lock that prevents stopping or backing up the guest. For a stopped
 * VM it also leaves a QEMU process with no guest OS, and a container may stay frozen. Proxmox VE reports both as running.
 */

import { copyName } from '../../decide/copies/names.ts';
import { mayBeBackupLock, thawStep, unlockAdvice } from '../../model/cluster/backup-lock.ts';
import { guestLabel, guestCommand } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { StepRecord } from '../../model/operation.ts';
import { onNode } from '../../model/steps/steps.ts';
import { NOT_THAWED_MARK } from '../../shell/scripts.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import { backupLockWaiter } from '../operation/guest-lock.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import { runShellCommand, shellOf } from '../operation/shell.ts';
import { quorateApi, type OperationContext, type Step } from '../operation/steps.ts';
import { runTask } from '../operation/task.ts';
import { type ReconcileFinding } from './finding.ts';

type CopyLocation = Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;

/** The finding for such a lock or QEMU process, or null. A root shell can remove the lock, but a token cannot. */
export function staleLockFinding(
  { inventory }: Pick<ActContext, 'inventory'>,
  guest: ProtectedGuest,
  copy: CopyLocation,
  observation: Observation,
): ReconcileFinding | null {
  const { cluster, node, vmid } = copy;
  const locks = observation.clusters[cluster]?.backupLocks ?? [];
  const detail = detailOfCopy(observation, copy);
  const isLocked = locks.some((lock) => lock.cut && lock.node === node && lock.vmid === vmid);
  const isEmpty = detail?.savedStopped === true && (isLocked || detail.lock === null);
  if (!isLocked && !isEmpty) return null;
  const key = copyName(copy, guest.cluster);
  const empty = `${key} is stopped, but appears to be running because an interrupted backup left its QEMU process behind`;
  const what = `${key} is still locked by an interrupted backup`;
  const unlocking = unlockAdvice(copy, detail?.status);
  if (isLocked && inventory.clusters[cluster]?.shell == null)
    return {
      container: guest.name,
      ...(isEmpty
        ? {
            text: `${empty}; the VM is still locked`,
            next: advice`${unlocking}, then ProxWarden stops the process`,
          }
        : {
            text: `${what}, so it cannot be ${copy.type === 'qemu' ? '' : 'started, '}stopped or backed up`,
            next: unlocking,
          }),
      act: null,
      isHarmless: !isEmpty,
    };
  const steps: Step[] = [
    ...(isLocked ? [{ name: 'unlock', run: (c) => removeBackupLock(c, copy) } satisfies Step] : []),
    ...(isEmpty ? [{ name: 'switch off', run: (c, r) => stopLeftoverQemu(c, r, copy) } satisfies Step] : []),
  ];
  return {
    container: guest.name,
    text: isEmpty
      ? `${empty}; planned action: ${isLocked ? 'unlock the VM and ' : ''}stop the process`
      : `${what}, and no backup is running on ${node}; planned action: unlock the guest`,
    act: reconcileAction(guest, `${isLocked ? 'unlock' : 'power off'} ${key}`, steps, TIDYING),
  };
}

/** Unlocks a guest that is about to be started. A backup that ends without quorum cannot remove its lock. */
export async function clearInterruptedBackup(context: OperationContext, copy: CopyLocation): Promise<void> {
  const { inventory, signal } = context;
  if (inventory.clusters[copy.cluster]?.shell == null) return;
  const api = await quorateApi(context, copy.cluster);
  const { lock } = await api.guestDetail(copy.node, copy.vmid, { signal });
  if (mayBeBackupLock(lock) && !(await backupLockWaiter(context, copy)()))
    await removeBackupLock(context, copy);
}

/** Thaws a container, and removes the lock. Idempotent. The node refuses while a backup or a task of this guest runs there. */
export async function removeBackupLock(
  context: OperationContext,
  { cluster, node, vmid, type }: CopyLocation,
): Promise<string> {
  const api = await quorateApi(context, cluster);
  const output = await runShellCommand(context, api, {
    shell: shellOf(context, cluster, 'the lock of the guest'),
    nodes: [node],
    what: guestCommand({ vmid, type }, 'unlock'),
    order: { kind: 'unlock', vmid },
  });
  if (output.startsWith(NOT_THAWED_MARK))
    context.reporter.report({
      kind: 'note',
      level: 'warn',
      container: context.op.container,
      text: `${guestLabel({ vmid, type })} was ${plainText(output, 300)}`,
      next: advice`if it does not respond, run ${onNode(node, thawStep(vmid))}`,
    });
  return `${guestLabel({ vmid, type })} on ${node} is unlocked`;
}

/** Stops the QEMU process, unless someone has started the VM in the meantime. */
async function stopLeftoverQemu(
  context: OperationContext,
  record: StepRecord,
  { cluster, node, vmid, type }: CopyLocation,
): Promise<string> {
  const { signal } = context;
  await runTask(context, record, {
    cluster,
    node,
    vmid,
    type,
    verb: 'stop',
    prepare: async (api) => {
      const { status } = await api.guestDetail(node, vmid, { signal });
      if (status !== 'stopped')
        throw new BlockedError(
          `${guestLabel({ vmid, type })} on ${node} is now ${status ?? 'in an unknown state'}`,
        );
    },
    issue: (api) => api.stop(node, vmid, { signal }),
  });
  return `${guestLabel({ vmid, type })} on ${node} is powered off`;
}
