/** Copies an archive to another node's own storage. That node pulls it in the background (shell/copy-archive.ts). */

import { posix } from 'node:path';
import type { NodeStorage } from '../../decide/backups/keepers.ts';
import { notesOfCopiedArchive } from '../../decide/backups/notes.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { isUnread } from '../../model/cluster/last-task.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf, storageOf, volidOnStorage } from '../../model/cluster/volid.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { TRANSFER_STEP } from '../../model/state/copying.ts';
import { onNode, shellStep } from '../../model/steps/steps.ts';
import { parseCopyingStatus, type CopyingStatus } from '../../shell/copy-archive.ts';
import { advice, type Advice } from '../../util/advice.ts';
import {
  PveError,
  BlockedError,
  FailedError,
  messageOf,
  rethrowUnlessRequestFailed,
} from '../../util/errors.ts';
import { pollUntil } from '../../util/poll.ts';
import { plainText } from '../../util/text.ts';
import { formatDuration, formatSize, HOUR_MS } from '../../util/units.ts';
import type { GuestContext } from '../operation/current-copy.ts';
import { directoryOf, runOn } from '../operation/node-storage.ts';
import { assertArchiveFits } from '../operation/reserve.ts';
import { resolveNodeAddress } from '../operation/shell.ts';
import { quorateApi, type Step } from '../operation/steps.ts';

/** A copy that receives no data for this long is ended. */
const STALL_SECONDS = 300;
const POLL_INTERVAL_MS = 2_000;
/** A copy that makes progress is waited for, down to this rate. */
const SLOWEST_BYTES_PER_MS = 1_000;
/** A busy node may miss a poll of the copying. */
const MAX_MISSED_POLLS = 3;

export interface Transfer {
  readonly archive: Pick<BackupView, 'volid' | 'size' | 'notes'>;
  /** The node that has the archive. */
  readonly from: string;
  readonly to: NodeStorage;
}

export function archiveFileName(volid: string): string {
  return posix.basename(archiveOf(volid));
}

/**
 * Starts the copy, unless the node has the archive or is `busy` with another copy. An urgent copy ends one that is not.
 * Throws NoSpaceError, FailedError and PveError.
 */
export async function startTransfer(
  context: GuestContext,
  { archive, from, to }: Transfer,
  { isUrgent }: { readonly isUrgent: boolean },
): Promise<void> {
  const { guest } = context;
  if (guest.backup.copy === undefined) throw new FailedError(`${guest.name} has no backup.copy`);
  const { floor, pool } = await assertArchiveFits(context, to, archive.size);
  const host = await resolveNodeAddress(await quorateApi(context, guest.cluster), from, context);
  await runOn(context, to.node, {
    kind: 'copy-archive',
    source: { node: from, host, directory: await directoryOf(context, storageOf(archive.volid)) },
    directory: await directoryOf(context, to.storage),
    name: archiveFileName(archive.volid),
    bytes: archive.size,
    notes: notesOfCopiedArchive(archive.notes, from),
    bytesPerSecond: guest.backup.copy.bytesPerSecond,
    reserveBytes: floor,
    ...(pool === undefined ? {} : { poolReserveBytes: pool.floor }),
    stallSeconds: STALL_SECONDS,
    isUrgent,
  });
}

/** Also deletes what an interrupted copy has left. Throws FailedError and PveError. */
export async function readCopying(
  context: GuestContext,
  { node, storage }: NodeStorage,
): Promise<CopyingStatus> {
  const directory = await directoryOf(context, storage);
  const status = parseCopyingStatus(await runOn(context, node, { kind: 'read-copying', directory }));
  return status.kind === 'failed' ? { ...status, why: plainText(status.why, 300) } : status;
}

/** Throws FailedError or PveError unless `to` can pull files from `from`. */
export async function assertMayPull(context: GuestContext, from: string, to: NodeStorage): Promise<void> {
  const api = await quorateApi(context, context.guest.cluster);
  const host = await resolveNodeAddress(api, from, context);
  await runOn(context, to.node, { kind: 'check-copying', source: { node: from, host } });
  await readCopying(context, to);
}

/** Whether a file that one node writes to its storage appears in that of the other. Throws FailedError and PveError. */
export async function isSameDirectory(
  context: GuestContext,
  own: NodeStorage,
  other: NodeStorage,
): Promise<boolean> {
  const host = await resolveNodeAddress(
    await quorateApi(context, context.guest.cluster),
    other.node,
    context,
  );
  const output = await runOn(context, own.node, {
    kind: 'compare-directories',
    directory: await directoryOf(context, own.storage),
    other: { node: other.node, host, directory: await directoryOf(context, other.storage) },
  });
  if (output !== 'same' && output !== 'separate')
    throw new FailedError(`${own.node} has not compared ${own.storage} with ${other.storage}`);
  return output === 'same';
}

export function copyingAdvice(from: string, to: string): Advice {
  return advice`if the SSH login fails, run ${onNode(from, shellStep('pvecm updatecerts', 'none'))} and on ${to}; otherwise check their network and disks`;
}

interface NewBackup extends Omit<Transfer, 'archive'> {
  readonly volid: string;
  /** Throws if the copy is no longer of use. */
  readonly assertWanted?: () => Promise<void>;
}

/** The step of a manual backup that copies it to the keeper. */
export function transferStep(backup: NewBackup): Step {
  return { name: TRANSFER_STEP, run: (context) => transferNow(context, backup) };
}

/** The step of a move that copies the source's backup to the target, if it needs one. The move continues with that. */
export function moveTransferSteps({ from, target, takes, lastBackup }: FailoverAction): Step[] {
  if (takes?.copy === undefined) return [];
  const to = { node: target.node, storage: takes.copy.storage };
  const run: Step['run'] = async (context) => {
    const { data, id } = context.op;
    if (data.volid === lastBackup) return { note: `${to.node} already has ${lastBackup}`, result: 'skipped' };
    if (data.ownBackup === undefined) throw new FailedError(`the journal of ${id} names no backup`);
    // The copy may take an hour, in which the owner or a reboot can start the source.
    const assertWanted = async (): Promise<void> => {
      const api = await quorateApi(context, from.cluster);
      const { status, lastTask } = await api.guestDetail(from.node, from.vmid, {
        signal: context.signal,
      });
      if (isUnread(lastTask)) throw new PveError(lastTask.unread, { outcome: 'unknown' });
      if (status === null)
        throw new PveError(`the state of ${guestLabel(from)} is unknown`, {
          outcome: 'unknown',
        });
      // A backup is used again after starts that have failed.
      const isExcused = data.isBackupReused === true && lastTask?.ok === false;
      if (status === 'running' || (!isExcused && (lastTask?.startedAt ?? 0) > (data.backupAt ?? Infinity)))
        throw new BlockedError(`${guestLabel(from)} was started after its backup, which lacks its changes`);
    };
    const note = await transferNow(context, { volid: data.ownBackup, from: from.node, to, assertWanted });
    data.volid = volidOnStorage(to.storage, data.ownBackup);
    return note;
  };
  return [{ name: TRANSFER_STEP, run }];
}

/** Waits for the copy, and adopts one that is running or done. Throws like `startTransfer`. */
async function transferNow(context: GuestContext, backup: NewBackup): Promise<string> {
  const { volid, from, to } = backup;
  const { guest, runtime, signal } = context;
  const api = await quorateApi(context, guest.cluster);
  const find = async (node: string, wanted: string): Promise<BackupView | undefined> =>
    (await api.backups(node, storageOf(wanted), { signal })).find((each) => each.volid === wanted);
  const [copied, name] = [volidOnStorage(to.storage, volid), archiveFileName(volid)];
  const archive = (await find(to.node, copied)) ?? (await find(from, volid));
  if (archive === undefined) throw new FailedError(`${volid} is no longer on ${from}`);
  const failure = (why: string, hint = copyingAdvice(from, to.node)): FailedError =>
    new FailedError(`cannot copy ${volid} to ${to.node}: ${why}`, { hint });
  let [hasStarted, missed] = [false, 0];
  const hasArrived = async (): Promise<boolean> => {
    await backup.assertWanted?.();
    const status = await readCopying(context, to);
    if (status.kind === 'running' && status.name === name) return false;
    if ((await find(to.node, copied)) !== undefined) return true;
    if (status.kind === 'failed' && status.name === name && hasStarted)
      throw failure(status.why, status.hint);
    await startTransfer(context, { archive, from, to }, { isUrgent: true });
    hasStarted = true;
    return false;
  };
  const begunAt = runtime.clock.now();
  const limitMs = HOUR_MS + archive.size / SLOWEST_BYTES_PER_MS;
  const isDone = await pollUntil(runtime.clock, signal, {
    what: `${to.node} to receive the backup`,
    everyMs: POLL_INTERVAL_MS,
    limitMs,
    async read() {
      try {
        const result = await hasArrived();
        missed = 0;
        return result;
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
        missed += 1;
        if (missed > MAX_MISSED_POLLS) throw failure(messageOf(error), error.hint);
        return false;
      }
    },
    isDone: (value) => value,
  });
  if (!isDone) throw failure(`it has not arrived within ${formatDuration(limitMs)}`);
  const took = formatDuration(runtime.clock.now() - begunAt);
  return `${copied}, ${formatSize(archive.size)} in ${took}`;
}
