/**
 * Diagnoses a restore that failed while reading its archive: either the archive is damaged, or the node misreads it.
 */

import { badChunkIn, isMarkedDamaged, readErrorIn } from '../../decide/backups/damaged.ts';
import { isTask } from '../../model/cluster/guest-kind.ts';
import { isSameBackup } from '../../model/inventory/backup-storages.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import { parseUpid } from '../../pve/replies/upid.ts';
import { PveError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { HOUR_MS } from '../../util/units.ts';
import { drillJournals, standbyJournals } from '../operation/journals.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

/** Within this time a node does not retry a backup that it failed to read. */
const RECENT_MS = HOUR_MS;

export interface RestoreReadFailure {
  /** Where the restore failed. */
  readonly why: string;
  /** The digest of the bad chunk; null: the backup is a file. */
  readonly chunk: string | null;
  /** The node that read the archive. */
  readonly node: string;
  /**
   * A second node also failed to read the backup or that chunk, or the server lacks part of it. Otherwise the node may
   * be at fault.
   */
  readonly damaged: boolean;
  /** How often this node failed to read the backup within the hour, in operations of this kind. */
  readonly times: number;
}

/**
 * Why the restore of `record` failed, if its archive is the cause; otherwise null. The failure is journaled, so that
 * every later restore of the same archive finds it, whatever its purpose.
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
  const log = await api.taskLog(task.upid, { signal });
  const found = readErrorIn(log);
  if (found === null) return null;
  if (found.gone && !(await isConfigReadable(context, cluster, { node: task.node, volid }))) return null;
  const { unreadable } = op.data;
  // After an interruption, the same task is found again.
  if (unreadable?.upids.includes(task.upid) !== true) {
    const before = unreadable?.volid === volid ? unreadable.upids : [];
    op.data.unreadable = { volid, upids: [...before, task.upid] };
    operations.save(op);
  }
  const all = readFailuresOf(context, volid);
  const now = Math.max(...all.map(({ at }) => at));
  const chunk = badChunkIn(log);
  const { search } = op.data;
  const isKnownBad = search?.chunk === chunk && isMarkedDamaged(context.state.read(), search.bad);
  return {
    why: found.why,
    chunk,
    node: task.node,
    damaged: found.gone || isKnownBad || all.some(({ node }) => node !== task.node),
    times: all.filter(({ kind, node, at }) => kind === op.kind && node === task.node && now - at < RECENT_MS)
      .length,
  };
}

/**
 * Whether the backup's config is still readable. A datastore whose disk is disconnected lacks the chunks and manifests
 * of all backups, which does not mean that they are damaged.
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
    // The backup is then not marked as damaged.
    rethrowUnlessRequestFailed(error, context.signal);
    return false;
  }
}

/** All restores that failed to read the backup, from the journals of failovers, drills and standbys. */
function readFailuresOf(
  context: OperationContext,
  volid: string,
): { kind: string; node: string; at: number }[] {
  const journals = [context.operations, drillJournals(context), standbyJournals(context)];
  const all: Operation[] = [context.op, ...journals.flatMap((each) => each.list().operations)];
  const breaks = all.flatMap(({ kind, data: { unreadable } }) =>
    unreadable !== undefined && isSameBackup(context.guest, unreadable.volid, volid)
      ? unreadable.upids.map((upid) => [upid, kind] as const)
      : [],
  );
  // Deduplicate: the current restore is also in a journal on disk.
  return [...new Map(breaks)].flatMap(([upid, kind]) => {
    const parsed = parseUpid(upid);
    return parsed === null ? [] : [{ kind, node: parsed.node, at: parsed.startedAt }];
  });
}
