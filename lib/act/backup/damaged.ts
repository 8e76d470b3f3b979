/**
 * Handles a failover whose restore fails while reading the archive. A second node retries. If two nodes cannot read the
 * archive, it is marked as damaged and the next usable backup is used. If only one node is left, the next backup is
 * used too, but nothing is marked.
 */

import { acceptLossStep, chooseBackup } from '../../decide/backups/choose.ts';
import { usableInGroup } from '../../decide/backups/chunk-search.ts';
import { verificationAdvice, withDamageMark } from '../../decide/backups/damaged.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { FailoverAction } from '../../model/decision.ts';
import { hasSeveralStorages, isSameBackup } from '../../model/inventory/backup-storages.ts';
import type { StepRecord } from '../../model/operation.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { BlockedError, FailedError, messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { CancelledError } from '../operation/outcome.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { chooseOlderBackup, listAround, type BackupListing } from './older-backup.ts';
import { protectBackup, releaseReplacedBackup } from './protect.ts';
import { diagnoseReadFailure, type RestoreReadFailure } from './restore-read-errors.ts';

/** How often a node tries the archive if there is no other node. */
const TRIES_PER_NODE = 2;
/** Older marks refer to archives that retention has removed. */
const MARKS_MAX = 500;

/**
 * Returns whether to retry a failed restore on the same node, with the same archive or with the next usable one, which
 * is then protected and set in `op.data.volid`. False if the archive is not the cause. Throws FailedError if another
 * node should try, CancelledError if there is no other usable backup, and BlockedError if the source is online.
 */
export async function prepareRestoreRetry(
  context: OperationContext,
  record: StepRecord,
  action: FailoverAction,
  error: unknown,
): Promise<boolean> {
  const { op, reporter } = context;
  const { volid, unreadable } = op.data;
  if (volid === null) return false;
  if (unreadable?.upids.includes(record.task?.upid ?? '') === true && unreadable.volid !== volid) {
    // The backup was already replaced before an interruption.
    await protectBackup(context, action);
    record.task = null;
    return true;
  }
  const cluster = op.data.target?.cluster ?? action.target.cluster;
  const readFailure = await diagnoseReadFailure(context, record, { cluster, volid }, error);
  if (readFailure === null) return false;
  const { why, node, damaged, times } = readFailure;
  const warn = (text: string): void =>
    reporter.report({ kind: 'note', level: 'warn', container: op.container, text });
  if (damaged) {
    await markDamaged(context, volid, why);
    await switchToNextBackup(
      context,
      action,
      { ...readFailure, volid, is: `${volid} is damaged and cannot be restored (${why})` },
      warn,
    );
  } else if (times < TRIES_PER_NODE && hasAnotherNode(context, action))
    throw new FailedError(
      `the restore failed while reading ${volid} (${why}); another node may be able to read it`,
    );
  else if (times < TRIES_PER_NODE)
    warn(`the restore on ${node} failed while reading ${volid} (${why}); retrying once`);
  else {
    const is = `${node} cannot read ${volid} (${why}), and no other node is left to try`;
    await switchToNextBackup(context, action, { ...readFailure, volid, is }, warn).catch(
      async (ended: unknown) => {
        if (ended instanceof CancelledError)
          await recordUnreadable(context, volid, nodeKey({ cluster, node }));
        throw ended;
      },
    );
  }
  record.task = null;
  return true;
}

/** Whether another node can try. Counts attempts as attempts.ts does. */
export function hasAnotherNode({ op, guest }: OperationContext, { alternatives }: FailoverAction): boolean {
  return op.attempt + 1 < Math.min(1 + alternatives.length, guest.failover.maxAttempts);
}

/** Makes later failovers skip this node for the archive, instead of repeating the same restore forever. */
async function recordUnreadable(
  { state, runtime }: OperationContext,
  volid: string,
  node: string,
): Promise<void> {
  const archive = archiveOf(volid);
  await state.update((s) => {
    const nodes = [...new Set([...(s.unreadableBackups?.[archive]?.nodes ?? []), node])];
    s.unreadableBackups = newestMarks({
      ...s.unreadableBackups,
      [archive]: { at: runtime.clock.now(), nodes },
    });
  });
}

function newestMarks<Mark extends { readonly at: number }>(
  marks: Record<string, Mark>,
): Record<string, Mark> {
  const all = Object.entries(marks).toSorted(([, a], [, b]) => b.at - a.at);
  return Object.fromEntries(all.slice(0, MARKS_MAX));
}

/** Marks a backup as damaged, in the state and, if possible, in the backup's own notes. */
export async function markDamaged(context: OperationContext, volid: string, why: string): Promise<void> {
  const { reporter, op, signal } = context;
  await recordDamage(context, [volid], why);
  const target = op.data.target ?? op.action?.target;
  if (target === undefined) return;
  try {
    const api = await quorateApi(context, target.cluster);
    // Read the full notes, because a listing may show only their first line.
    const notes = await api.inspect.backupNotes(target.node, volid, { signal });
    const marked = withDamageMark(notes, why);
    if (marked !== notes) await api.noteBackup(target.node, volid, marked, { signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    reporter.report({
      kind: 'note',
      level: 'warn',
      container: op.container,
      text: `cannot mark ${volid} as damaged in its notes, so other ProxWarden hosts may still use it (${messageOf(error)})`,
    });
  }
}

/**
 * Replaces an unreadable backup with the next usable one. Throws CancelledError or BlockedError if none may be used.
 */
async function switchToNextBackup(
  context: OperationContext,
  action: FailoverAction,
  {
    volid: readFailure,
    is,
    chunk,
    damaged,
  }: RestoreReadFailure & { readonly volid: string; readonly is: string },
  warn: (text: string) => void,
): Promise<void> {
  const { op, guest } = context;
  const verify = chunk !== null && damaged ? `; ${verificationAdvice(readFailure)}` : '';
  // While the source is online, only an operator may fall back to an older backup.
  if (action.sourceAlive)
    throw new BlockedError(`${op.container}: ${is}${verify}`, {
      hint: advice`check the backup storage, then run ${proxwarden('failover', op.container, { planned: true })}, which creates a new backup`,
    });
  const listing = await listAround(context, action, readFailure);
  const { backups, rules } = listing;
  const isDamagedBackup = (b: BackupView | null): boolean =>
    b !== null && isSameBackup(guest, b.volid, readFailure);
  const withoutMark = backups.map((b): BackupView => (isDamagedBackup(b) ? { ...b, damaged: null } : b));
  // Fall back only if the unreadable backup was chosen automatically, not named by an operator.
  const replaced = action.volid !== null && !isSameBackup(guest, action.volid, readFailure);
  if (!replaced && !isDamagedBackup(chooseBackup(withoutMark, rules).chosen))
    throw new CancelledError(`${is}; this backup was requested explicitly, so no other is tried${verify}`);
  const { search } = op.data;
  if (chunk !== null && search?.bad !== readFailure) {
    if (damaged && search?.chunk === chunk) await markSkipped(context, listing, search.bad);
    op.data.search = { ...search, failures: (search?.failures ?? 0) + 1, bad: readFailure, chunk };
  }
  const { chosen, tooOld } = await chooseOlderBackup(context, listing);
  if (chosen === null) {
    const none = `${is}; no other usable backup is within backup.maxAge${verify}`;
    throw new CancelledError(none, {
      hint:
        tooOld === null
          ? undefined
          : advice`to use an older backup, run ${acceptLossStep(guest, tooOld, rules)}`,
    });
  }
  await releaseReplacedBackup(context);
  op.data.volid = chosen.volid;
  await protectBackup(context, action);
  warn(`${is}; using ${chosen.volid} instead`);
}

/** The snapshots between two that fail at the same chunk have inherited it too. Only the state records that. */
async function markSkipped(
  context: OperationContext,
  { backups, failed, rules }: BackupListing,
  newer: string,
): Promise<void> {
  const until = backups.find(({ volid }) => isSameBackup(context.guest, volid, newer))?.at;
  if (failed === undefined || until === undefined) return;
  const between = usableInGroup(backups, failed, rules).filter(({ at }) => at > failed.at && at < until);
  const why = 'the backups before and after it fail at the same chunk';
  await recordDamage(
    context,
    between.map(({ volid }) => volid),
    why,
  );
}

async function recordDamage(
  { guest, runtime, state }: OperationContext,
  volids: readonly string[],
  why: string,
): Promise<void> {
  const mark = { at: runtime.clock.now(), why };
  // Another of the guest's storages may have an intact archive of the same name.
  const keys = volids.map((volid) => (hasSeveralStorages(guest) ? volid : archiveOf(volid)));
  await state.update((s) => {
    s.damagedBackups = newestMarks({
      ...s.damagedBackups,
      ...Object.fromEntries(keys.map((key) => [key, mark])),
    });
  });
}
