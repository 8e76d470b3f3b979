/**
 * Tests a standby in place: starts it with its network disconnected, then stops it again. Its notes record which start
 * was a test; any other start means that somebody may have modified it.
 */

import { readCopy } from '../../../act/copy/restore/restore-once.ts';
import { setConfig } from '../../../act/operation/read-back.ts';
import { quorateApi, type OperationContext } from '../../../act/operation/steps.ts';
import { adoptTask, runTask } from '../../../act/operation/task.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import type { AttemptCopy } from '../../../model/copies/attempt-copy.ts';
import { withTestStart } from '../../../model/copies/standby.ts';
import { type StepRecord, ownDataOf } from '../../../model/operation.ts';
import type { StepNote } from '../../../model/step-note.ts';
import { startedSinceRestore } from '../../../pve/replies/guest.ts';

/** Databases need time to close their files. After this time the standby is stopped hard; it has no unique data. */
const SHUTDOWN_SECONDS = 30;

/** Records that this start (a UPID) was a test. */
export async function recordTestStart(
  context: OperationContext,
  copy: AttemptCopy,
  upid: string,
): Promise<void> {
  const api = await quorateApi(context, copy.cluster);
  const detail = await readCopy(context, api, copy);
  const standby = detail?.standby;
  if (
    detail === null ||
    standby === undefined ||
    standby.operation !== ownDataOf(context.op, 'drill').standbyOf
  )
    return;
  if (standby.tested !== upid)
    await setConfig(context, api, detail, { description: withTestStart(detail.description, standby, upid) });
}

/** Stops the standby, unless somebody has used it since its test was interrupted. */
export async function stopTestedStandby(
  context: OperationContext,
  record: StepRecord,
  copy: AttemptCopy,
): Promise<StepNote> {
  const { op, signal } = context;
  const { cluster, vmid } = copy;
  const start = op.steps.find(({ name }) => name === 'start');
  const test = start === undefined ? null : await adoptTask(context, start, { cluster, endsWithNode: true });
  if (test === null) return { note: `${guestLabel(copy)} was not started`, result: 'skipped' };
  await recordTestStart(context, copy, test.upid);
  const api = await quorateApi(context, cluster);
  const detail = await readCopy(context, api, copy);
  if (detail === null || detail.standby?.operation !== ownDataOf(op, 'drill').standbyOf)
    return `${guestLabel(copy)} is no longer a standby`;
  if (detail.status !== 'running')
    return { note: `the standby ${guestLabel(copy)} is already stopped`, result: 'skipped' };
  const tasks = await api.tasks(detail.node, { vmid, since: 0 }, { signal });
  const started = startedSinceRestore(tasks, test.upid);
  if (started !== undefined) return `${guestLabel(copy)} is left running because ${started.user} started it`;
  await runTask(context, record, {
    ...copy,
    node: detail.node,
    verb: 'shutdown',
    endsWithNode: true,
    issue: (to) => to.shutdown(detail.node, vmid, SHUTDOWN_SECONDS, { signal, force: true }),
  });
  return `the standby ${guestLabel(copy)} is stopped again`;
}
