/**
 * Deletes copies, in the same way for all purposes. Each purpose has its own checks, which are made right before every request.
 * Here are those for a copy that was never started; for a test copy see ../drill/clear.ts, for a standby ../standby/remove.ts,
 * for a superseded copy ../original/cleanup.ts.
 */
import { isBareVm } from '../../decide/copies/half-restored.ts';
import { BlockedError, FailedError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { guestLabel, isTask } from '../../model/cluster/guest-kind.ts';
import { isRetired, parseLineage } from '../../model/copies/lineage.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { startedSinceRestore } from '../../pve/replies/guest.ts';
import { setConfig } from '../operation/read-back.ts';
import type { OperationContext } from '../operation/steps.ts';
import { runTask, type TaskRequest } from '../operation/task.ts';
import { isCopyOfOperation, readCopy, type AttemptCopy } from './restore-once.ts';
import { isTaskRunning } from './interrupted-restore.ts';
import { runDiscardCommand } from './partial-copy.ts';
import { keepAsPlaceholder } from './placeholder.ts';
import { warning, type StepNote } from '../../model/step-note.ts';
import { markCopyRemoved } from '../../model/phase.ts';

export interface CopyRemoval extends Pick<TaskRequest, 'endsWithNode'> {
  readonly copy: Omit<AttemptCopy, 'epoch'>;
  /**
   * Checks the copy as its node has just described it, and removes obstacles such as a protection. Returns null when the copy
   * may be deleted, else a sentence about what happens to it instead. Throws BlockedError when a person has to decide.
   */
  readonly release: (there: GuestDetail, api: PveApi) => Promise<string | null>;
}

/**
 * Deletes a stopped copy, and returns null; else why nothing was deleted, as a sentence. Throws the errors of `release`, and
 * PveError.
 */
export async function removeCopy(
  context: OperationContext,
  record: StepRecord,
  { copy, release, endsWithNode = false }: CopyRemoval,
): Promise<string | null> {
  const { cluster, node, vmid, type } = copy;
  let instead: string | null = null;
  const inspect = async (api: PveApi): Promise<string | null> => {
    const there = await readCopy(context, api, copy);
    if (there === null) return `there is no ${guestLabel(copy)}`;
    return there.node === node
      ? release(there, api)
      : `${guestLabel(copy)} is on ${there.node} by now, and stays`;
  };
  try {
    await runTask(context, record, {
      cluster,
      node,
      vmid,
      type,
      verb: 'destroy',
      endsWithNode,
      async prepare(api) {
        instead = await inspect(api);
        if (instead !== null) throw new BlockedError(instead);
      },
      // Neither `force` nor `purge` is set: the copy must be stopped, and jobs that name its vmid belong to people.
      issue: (api) => api.destroy(node, vmid, { signal: context.signal }),
    });
  } catch (error) {
    if (instead === null) throw error;
  }
  return instead;
}

/** Deletes a copy that has never been asked to start. Refuses copies that aren't ours. `madeBy`: the operation that made it. */
export async function removeUnstarted(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
  madeBy?: string,
): Promise<string> {
  const { op } = context;
  const name = guestLabel(copy);
  if (op.data.startAsked) throw new FailedError(`${name} has been asked to start and is not destroyed`);
  const release: CopyRemoval['release'] = async (there, api) => {
    if (!isCopyOfOperation(context, there, copy, madeBy))
      return isRetired(there)
        ? `${name} has not been replaced`
        : `${name} belongs to somebody else, and stays`;
    await assertUnused(context, api, there);
    // The protection came with the archive.
    if (there.protection) await setConfig(context, api, there, { protection: false });
    return hasOwnVmid(context, copy) ? keepAsPlaceholder(context, api, there) : null;
  };
  const instead = await removeCopy(context, record, { copy, release });
  if (instead !== null) return instead;
  markCopyRemoved(op);
  return `the unstarted ${name} is removed from ${copy.node}`;
}

/**
 * Deletes the remains of a virtual machine whose restore broke off. They have no lock, so a token may do it; only root can
 * delete locked remains (partial-copy.ts). If the restore's worker was killed, disks remain as well, which no config names and
 * only root can delete.
 */
export async function removePartialVm(
  context: OperationContext,
  record: StepRecord,
  copy: CopyRemoval['copy'],
  { endsWithNode = false }: Pick<CopyRemoval, 'endsWithNode'> = {},
): Promise<StepNote> {
  const { op, signal } = context;
  const name = guestLabel(copy);
  const done = `${name}, left over from its restore, is deleted`;
  const release: CopyRemoval['release'] = async (there, api) => {
    if (!isBareVm(there)) return `${name} is more than what a restore has left, and stays`;
    const tasks = await api.tasks(there.node, { vmid: copy.vmid, since: 0 }, { signal });
    const restores = tasks.filter((task) => isTask(task, 'restore'));
    for (const task of restores)
      if (await isTaskRunning(context, api, task))
        throw new BlockedError(`${name} is still being restored on ${there.node}`);
    const [last] = restores.toSorted((a, b) => b.startedAt - a.startedAt);
    const disks = last === undefined ? [] : disksLeftBy(await api.taskLog(last.upid, { signal }));
    if (disks.length === 0) return null;
    if (await discardByShell(context, api, copy)) return done;
    const free = disks.map((volid) => `pvesm free ${volid}`).join(' && ');
    // This is in the journal before the copy is deleted, since a run that goes on after a cut can't find it out any more.
    op.data.remains = `${done}, but only root can delete its disks: on ${copy.node}, \`${free}\``;
    op.data.disksLeftBy = copy.vmid;
    return null;
  };
  try {
    const instead = await removeCopy(context, record, { copy, release, endsWithNode });
    const left = leftoverDisksNote(op.data, copy);
    return instead ?? (left === null ? done : warning(left));
  } catch (error) {
    // The copy may still be there. After an interrupted run the next one finds out.
    if (signal?.aborted !== true) {
      delete op.data.remains;
      delete op.data.disksLeftBy;
    }
    throw error;
  }
}

/** The disks that a restore has made and not removed, according to its log. */
function disksLeftBy(log: readonly string[]): string[] {
  const named = (pattern: RegExp): string[] => log.flatMap((line) => pattern.exec(line)?.[1] ?? []);
  const removed = named(/^temporary volume '([^']+)' successfully removed/);
  return named(/^new volume ID is '([^']+)'/).filter((volid) => !removed.includes(volid));
}

/**
 * Whether a root shell has deleted the copy with its disks. For the container's own vmid it isn't tried: other disks of that
 * vmid may hold unique data.
 */
async function discardByShell(
  context: OperationContext,
  api: PveApi,
  copy: CopyRemoval['copy'],
): Promise<boolean> {
  const { guest, inventory, signal } = context;
  const shell = inventory.clusters[copy.cluster]?.shell ?? null;
  if (shell === null || hasOwnVmid({ guest }, copy)) return false;
  try {
    await runDiscardCommand(context, api, { shell, node: copy.node, vmid: copy.vmid, type: copy.type });
    return true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return false;
  }
}

/** Throws BlockedError when a copy may hold data that its backup does not. */
async function assertUnused(
  { op, signal }: OperationContext,
  api: PveApi,
  there: GuestDetail,
): Promise<void> {
  const { node, vmid, status, description } = there;
  const what = `${guestLabel(there)} on ${node}`;
  if (parseLineage(description)?.phase !== 'restored')
    throw new BlockedError(`${what} has been asked to start: it is not destroyed`);
  if (status !== 'stopped')
    throw new BlockedError(`${what} is ${status ?? 'of unknown state'}: it is not destroyed`);
  // A person who starts a copy doesn't change its line, so the node's task list is read.
  const started = startedSinceRestore(await api.tasks(node, { vmid, since: 0 }, { signal }), op.data.tested);
  if (started !== undefined)
    throw new BlockedError(
      `${what} has been started since its restore (${started.user}, ${started.type}) and may hold data: it is not destroyed`,
      { hint: 'destroy it by hand if nobody needs what is in it' },
    );
}

export function hasOwnVmid(
  { guest }: Pick<OperationContext, 'guest'>,
  { cluster, vmid }: Pick<AttemptCopy, 'cluster' | 'vmid'>,
): boolean {
  const { failover } = guest;
  return failover.identity !== 'same-vmid' && cluster === guest.cluster && vmid === guest.vmid;
}

/** The journal's note about disks that outlast the deletion of this copy; null: there are none. */
export function leftoverDisksNote(
  { remains, disksLeftBy: vmid }: Pick<Operation['data'], 'remains' | 'disksLeftBy'>,
  copy: Pick<AttemptCopy, 'vmid'>,
): string | null {
  if (remains === undefined) return null;
  // Versions without the field began the note with these words. Never reword them.
  const legacy = `VM ${copy.vmid}, left over from its restore, is deleted`;
  return vmid === copy.vmid || remains.startsWith(legacy) ? remains : null;
}
