/** Judges a restore that has broken off inside its archive: is it the archive that is damaged, or does the node read it wrongly? */
import { isTask } from '../../model/cluster/guest-kind.ts';
import { readErrorIn } from '../../decide/backups/damaged.ts';
import { PveError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import { parseUpid } from '../../pve/replies/upid.ts';
import { drillJournals, standbyJournals } from '../operation/journals.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

/** Within this time a node does not try again to restore a backup in which it has broken off. */
const RECENT_MS = 3_600_000;

export interface RestoreReadFailure {
  /** The place where the restore broke off. */
  readonly why: string;
  /** The node that read it. */
  readonly node: string;
  /** A second node has broken off in the backup, too, or the backup server lacks a part of it. Else this node may read it wrongly. */
  readonly damaged: boolean;
  /** How often this node has broken off in the backup within the hour, in operations of this kind. */
  readonly times: number;
}

/**
 * Why the restore of `record` has failed, if its archive is the reason; null: it is not. The journal remembers this, so that
 * all later restores of the same archive find it, whatever they are for.
 */
export async function diagnoseReadFailure(
  context: OperationContext,
  record: StepRecord,
  { cluster, volid }: { readonly cluster: string; readonly volid: string },
  error: unknown,
): Promise<RestoreReadFailure | null> {
  const { op, operations, signal } = context;
  const { task } = record;
  if (!(error instanceof PveError) || error.outcome !== 'refused') return null;
  if (task?.upid == null || !isTask(task, 'restore')) return null;
  const api = await quorateApi(context, cluster);
  const found = readErrorIn(await api.taskLog(task.upid, { signal }));
  if (found === null) return null;
  if (found.gone && !(await isConfigReadable(context, cluster, { node: task.node, volid }))) return null;
  const { unreadable } = op.data;
  // After a cut the same task is found again.
  if (unreadable?.upids.includes(task.upid) !== true) {
    const before = unreadable?.volid === volid ? unreadable.upids : [];
    op.data.unreadable = { volid, upids: [...before, task.upid] };
    operations.save(op);
  }
  const all = readFailuresOf(context, volid);
  const now = Math.max(...all.map(({ at }) => at));
  return {
    why: found.why,
    node: task.node,
    damaged: found.gone || all.some(({ node }) => node !== task.node),
    times: all.filter(({ kind, node, at }) => kind === op.kind && node === task.node && now - at < RECENT_MS)
      .length,
  };
}

/**
 * Whether the backup's config can still be read. A datastore whose disk is away lacks all chunks of all backups, and their
 * manifests, but that is no damage.
 */
async function isConfigReadable(
  context: OperationContext,
  cluster: string,
  { node, volid }: { readonly node: string; readonly volid: string },
): Promise<boolean> {
  try {
    const api = await quorateApi(context, cluster);
    await api.archivedConfig(node, volid, { signal: context.signal });
    return true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    return false;
  }
}

/** All restores that have broken off in the backup, by the journals of everything that restores. */
function readFailuresOf(
  context: OperationContext,
  volid: string,
): { kind: string; node: string; at: number }[] {
  const journals = [context.operations, drillJournals(context), standbyJournals(context)];
  const all: Operation[] = [context.op, ...journals.flatMap((each) => each.list().operations)];
  const breaks = all.flatMap(({ kind, data: { unreadable } }) =>
    unreadable !== undefined && archiveOf(unreadable.volid) === archiveOf(volid)
      ? unreadable.upids.map((upid) => [upid, kind] as const)
      : [],
  );
  // The present restore is in a journal on disk, too.
  return [...new Map(breaks)].flatMap(([upid, kind]) => {
    const parsed = parseUpid(upid);
    return parsed === null ? [] : [{ kind, node: parsed.node, at: parsed.startedAt }];
  });
}
