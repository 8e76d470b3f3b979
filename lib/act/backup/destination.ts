/** Finds the storages for a new backup, and records when a guest still lacks one that would survive its node. */

import { knownMacs } from '../../decide/backups/identity.ts';
import { nodeStoragesOf } from '../../decide/backups/keepers.ts';
import { runningBackupText } from '../../decide/backups/node-busy.ts';
import {
  backupDestinations,
  unreachableStorages,
  type BackupDestination,
} from '../../decide/backups/storages.ts';
import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import type { Copy } from '../../model/decision.ts';
import {
  backupStoragesIn,
  backupStoragesText,
  hasSeveralStorages,
  storageInCluster,
} from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { GuestState } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { onNode, shellStep, toRun } from '../../model/steps/steps.ts';
import { isServedByNode } from '../../observe/backups/storage-hosts.ts';
import { advice } from '../../util/advice.ts';
import { FailedError } from '../../util/errors.ts';
import { listed, shellWord } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';

type Location = Pick<Copy, 'cluster' | 'node' | 'vmid'>;

/** The storage that the decision chose for the backup of a move's source; null: `copy` is no such source. */
export function storageOfMove(guest: ProtectedGuest, { action }: Operation, copy: Location): string | null {
  if (action === null || !action.sourceAlive || !isSameLocation(action.from, copy)) return null;
  return storageInCluster(guest, copy.cluster, action.takes?.backups ?? guest.backup.storage);
}

/**
 * The storages to try, best first. Throws FailedError if none of several is usable, or if the backup would have to wait
 * for one that may be stuck.
 */
export async function findDestinations(
  context: ActContext,
  guest: ProtectedGuest,
  copy: Location,
): Promise<[BackupDestination, ...BackupDestination[]]> {
  const { cluster, node } = copy;
  const state = context.state.read();
  if (!hasSeveralStorages(guest)) {
    const [storage = ''] = backupStoragesIn(guest, cluster);
    return [{ storage, isLocal: await isServedByNode({ ...context, state }, copy, storage) }];
  }
  const observation = await observeGuestFresh(context, guest, { services: false, placement: false });
  const record = state.containers[guest.name];
  const { current } = copiesOf(guest, observation, record);
  const macs = current === null ? guest.macs : knownMacs(guest, current, observation, record);
  const [first, ...others] = backupDestinations(guest, copy, observation, macs);
  if (first === undefined)
    throw new FailedError(
      `${node} cannot write a backup of ${guest.name} to ${backupStoragesText(guest, cluster)}`,
      {
        hint: advice`${toRun(onNode(node, shellStep('pvesm status', 'none')))}, and ${proxwarden('doctor')}`,
      },
    );
  // No job on this node can write to another node's own storage.
  const ofNodes = nodeStoragesOf(guest, observation.clusters[cluster]).map(({ storage }) => storage);
  const unreachable = unreachableStorages(guest, copy, observation).filter((id) => !ofNodes.includes(id));
  await assertNotStuck(context, copy, unreachable);
  return [first, ...others];
}

/** A job that writes to a failed storage keeps the node's vzdump lock, for which a new backup would wait three hours. */
async function assertNotStuck(
  { apis, signal }: ActContext,
  { cluster, node }: Location,
  unreachable: readonly string[],
): Promise<void> {
  if (unreachable.length === 0) return;
  const running = (await apis.get(cluster)?.runningTasks(node, 'vzdump', { signal })) ?? [];
  const task = running.find(({ ours }) => !ours);
  if (task !== undefined)
    throw new FailedError(
      `${runningBackupText({ node, guest: task.id })}, which may be waiting for ${listed(unreachable)}`,
      {
        hint: advice`if it makes no progress, run ${onNode(node, shellStep(`pvesh delete ${shellWord(`/nodes/${node}/tasks/${task.upid}`)}`, 'none'))}`,
      },
    );
}

/** Records what the copy has until a backup succeeds on a storage that would survive its node; null: one has. */
export async function recordOwedBackup(
  { state }: ActContext,
  guest: ProtectedGuest,
  { cluster, vmid }: Location,
  has: NonNullable<GuestState['owedBackup']>['has'] | null,
): Promise<void> {
  // With one storage, any backup settles it.
  const isSettled = has === null || (has === 'local' && !hasSeveralStorages(guest));
  if (isSettled && state.read().containers[guest.name]?.owedBackup === undefined) return;
  await state.update((s) => {
    const record = s.containers[guest.name];
    const before = record?.owedBackup;
    const isSameCopy = before?.cluster === cluster && before.vmid === vmid;
    if (record === undefined) return;
    if (!isSettled) record.owedBackup = { cluster, vmid, has };
    else if (isSameCopy) delete record.owedBackup;
  });
}

/** The warning for a backup that would be lost with the guest's node; null: it would not, or is about to be copied. */
export function localBackupText(
  guest: ProtectedGuest,
  { node }: Location,
  { isLocal, keeper }: BackupDestination,
  volid: string,
): string | null {
  if (!isLocal || keeper?.responds === true) return null;
  if (keeper !== undefined) return `its backup is only on ${node} until ${keeper.node} is back online`;
  const next = hasSeveralStorages(guest)
    ? 'ProxWarden repeats the backup when another storage in backup.storage is reachable'
    : 'add a storage on another machine to backup.storage';
  return `${volid} would be lost if ${node} failed; ${next}`;
}
