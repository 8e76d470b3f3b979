/**
 * Handles a failover whose restore breaks off inside its archive. Another node gets the second try. If two nodes can't read the
 * archive, it is marked as damaged, and the next usable backup is taken. If only one node is left, the next backup is taken,
 * too, but nothing is marked.
 */
import { acceptLossCommand, chooseBackup, type BackupRules } from '../../decide/backups/choose.ts';
import { withDamageMark } from '../../decide/backups/damaged.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { BlockedError, FailedError, messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { StepRecord } from '../../model/operation.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { diagnoseReadFailure } from './restore-read-errors.ts';
import { removeBackupProtection, protectBackup } from './protect.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { CancelledError } from '../operation/outcome.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

/** How often a node tries the archive if there is no other node. */
const TRIES_PER_NODE = 2;
/** Older marks are about archives that retention has removed. */
const MARKS_MAX = 200;

/**
 * After a failed restore, tells whether to try again on the same node, with the same archive or with the next usable one, which
 * is then in `op.data.volid` and protected. false: the archive is not the reason. Throws FailedError when another node is to
 * try it, Cancelled when there is no other backup to use, and BlockedError when the backup is that of a living source.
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
    // The backup was replaced before a cut.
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
      { volid, is: `${volid} is damaged: restores break off in it (${why})` },
      warn,
    );
  } else if (times < TRIES_PER_NODE && hasAnotherNode(context, action))
    throw new FailedError(`its restore breaks off inside ${volid} (${why}), which another node may read`);
  else if (times < TRIES_PER_NODE)
    warn(`the restore has broken off inside ${volid} on ${node} (${why}): it is tried once more`);
  else {
    const is = `${node} can't read ${volid} (${why}), and no other node is left to try it`;
    await switchToNextBackup(context, action, { volid, is }, warn).catch(async (ended: unknown) => {
      if (ended instanceof CancelledError) await recordUnreadable(context, volid, `${cluster}/${node}`);
      throw ended;
    });
  }
  record.task = null;
  return true;
}

/** Whether another node can try. Counts attempts as attempts.ts does. */
function hasAnotherNode({ op, guest }: OperationContext, { alternatives }: FailoverAction): boolean {
  return op.attempt + 1 < Math.min(1 + alternatives.length, guest.failover.maxAttempts);
}

/** Later failovers leave this node out for the archive, instead of repeating the same restore forever. */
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
  const { state, runtime, reporter, op, signal } = context;
  const now = runtime.clock.now();
  await state.update((s) => {
    s.damagedBackups = newestMarks({ ...s.damagedBackups, [archiveOf(volid)]: { at: now, why } });
  });
  const target = op.data.target ?? op.action?.target;
  if (target === undefined) return;
  try {
    const api = await quorateApi(context, target.cluster);
    // Reads all lines, since a list may have shown only the first.
    const notes = await api.inspect.backupNotes(target.node, volid, { signal });
    const marked = withDamageMark(notes, why);
    if (marked !== notes) await api.noteBackup(target.node, volid, marked, { signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    reporter.report({
      kind: 'note',
      level: 'warn',
      container: op.container,
      text: `other runners will not see that ${volid} is damaged: its notes could not be written (${messageOf(error)})`,
    });
  }
}

/** Replaces a backup that can't be read by the next usable one. Throws Cancelled or BlockedError when none may be used. */
async function switchToNextBackup(
  context: OperationContext,
  action: FailoverAction,
  { volid: readFailure, is }: { readonly volid: string; readonly is: string },
  warn: (text: string) => void,
): Promise<void> {
  const { op, guest, runtime, state } = context;
  // While the source lives, only a person may go back to an older backup.
  if (action.sourceAlive)
    throw new BlockedError(`${op.container}: ${is}`, {
      hint: `\`proxwarden failover ${op.container} --planned\` makes a new one; look after the storage that it is on`,
    });
  const observation = await observeGuestFresh(context, guest);
  const record = state.read().containers[op.container];
  const now = runtime.clock.now();
  const macs = knownMacs(guest, action.from, observation, record);
  const rules: BackupRules = { guest, current: action.from, macs, now };
  const { backups } = observation;
  const isDamagedBackup = (b: BackupView | null): boolean =>
    b !== null && archiveOf(b.volid) === archiveOf(readFailure);
  const withoutMark = backups.map((b): BackupView => (isDamagedBackup(b) ? { ...b, damaged: null } : b));
  // The broken backup was chosen automatically, and not by a person.
  const replaced = action.volid !== null && archiveOf(action.volid) !== archiveOf(readFailure);
  const ours = replaced || isDamagedBackup(chooseBackup(withoutMark, rules).chosen);
  // Newer backups were skipped, or can't be used.
  const at = backups.find(isDamagedBackup)?.at ?? op.data.backupAt ?? now;
  const { chosen, tooOld } = chooseBackup(
    backups.filter((b) => b.at < at),
    rules,
  );
  if (!ours) throw new CancelledError(`${is}, and it was asked for by name: no other one is taken for it`);
  if (chosen === null) {
    const none = `${is}, and there is no other usable one within backup.maxAge`;
    throw new CancelledError(
      tooOld === null ? none : `${none}. This uses an older one: ${acceptLossCommand(guest, tooOld, rules)}`,
    );
  }
  try {
    await removeBackupProtection(context);
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    warn(`${readFailure} stays protected: ${messageOf(error)}`);
    op.data.weProtected = false;
  }
  op.data.volid = chosen.volid;
  await protectBackup(context, action);
  warn(`${is}; ${chosen.volid} is used instead`);
}
