/**
 * Runs the steps of an operation, journal first. The order matters: the journal on disk says that a step begins before anything
 * of it is asked for, and the result comes last. If a run is killed at any instant, the operation is resumed from here. For
 * PVE's tasks see task.ts.
 */
import { FailedError, messageOf, isResumable } from '../../util/errors.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { PveApi } from '../../pve/api.ts';
import { firstQuorate } from '../../pve/quorate.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import type { ActContext } from './context.ts';
import { withHeartbeat } from './heartbeat.ts';
import { notedAs, type StepNote } from '../../model/step-note.ts';

export interface OperationContext extends ActContext {
  readonly op: Operation;
  /** The entry that the operation started with, whatever the inventory says now. */
  readonly guest: ProtectedGuest;
}

/**
 * A step of an operation. `run` must be safe to run again after a cut anywhere in it; it returns one sentence. Its changes to
 * the journal are written when it ends, and before each task. It saves by itself only data that any other write depends on.
 */
export interface Step {
  readonly name: string;
  readonly run: (context: OperationContext, record: StepRecord) => Promise<StepNote>;
}

/** Runs one step unless the journal says that it is done. */
export async function runStep(context: OperationContext, step: Step): Promise<void> {
  const { op, operations, runtime, reporter, signal } = context;
  let record = op.steps.find((s) => s.name === step.name);
  if (record?.status === 'done') return;
  signal?.throwIfAborted();
  if (record === undefined) {
    record = {
      name: step.name,
      status: 'started',
      startedAt: runtime.clock.now(),
      endedAt: null,
      note: '',
      task: null,
    };
    op.steps.push(record);
  } else {
    record.status = 'started';
    delete record.result;
  }
  operations.save(op);
  reporter.report({ kind: 'step-started', operation: op.id, container: op.container, step: step.name });
  try {
    const run = (): Promise<StepNote> => withHeartbeat(context, () => step.run(context, record));
    // Silent addresses are asked again and again until the copy's start has been asked for.
    const { silences } = context;
    const reported = await (silences === undefined || op.data.startAsked ? run() : silences.during(run));
    Object.assign(record, notedAs(reported));
  } catch (error) {
    if (isResumable(error, context)) throw error;
    record.status = 'failed';
    record.note = messageOf(error);
    record.endedAt = runtime.clock.now();
    operations.save(op);
    reporter.report({
      kind: 'step-failed',
      operation: op.id,
      container: op.container,
      step: step.name,
      note: record.note,
    });
    throw error;
  }
  record.status = 'done';
  record.endedAt = runtime.clock.now();
  operations.save(op);
  reporter.report({
    kind: 'step-done',
    operation: op.id,
    container: op.container,
    step: step.name,
    note: record.note,
    ...(record.result === 'skipped' ? { skipped: true } : {}),
  });
}

/** Thrown when no endpoint has quorum. Nothing is written to such a cluster. */
export class NoQuorumError extends FailedError {}

/** The API of the cluster, with writes going to an endpoint whose view is quorate now (rule 4). */
export async function quorateApi(context: ActContext, cluster: string): Promise<PveApi> {
  const api = context.apis.get(cluster);
  if (api === undefined) throw new FailedError(`cluster ${cluster} is not in the inventory any more`);
  const requestViews = () => api.endpoints.map((e) => api.endpointView(e, { signal: context.signal }));
  let viewRequests = requestViews();
  let quorate = await firstQuorate(viewRequests);
  // If only one endpoint lives, it may be busy: one slow answer does not mean that quorum is lost.
  if (quorate === undefined && (await Promise.all(viewRequests)).every(({ ok }) => !ok)) {
    viewRequests = requestViews();
    quorate = await firstQuorate(viewRequests);
  }
  if (quorate === undefined)
    throw new NoQuorumError(
      `no endpoint of cluster ${cluster} has quorum: ${(await Promise.all(viewRequests)).map((v) => `${v.endpoint} ${v.error ?? 'has none'}`).join('; ')}`,
      {
        hint: 'nothing is written without quorum; the operation goes on when it is back',
      },
    );
  api.useEndpoint(quorate.endpoint);
  return api;
}

/** Why a cluster has no quorum; null: it has. */
export async function lostQuorum(context: ActContext, cluster: string): Promise<NoQuorumError | null> {
  try {
    await quorateApi(context, cluster);
    return null;
  } catch (error) {
    if (!(error instanceof NoQuorumError)) throw error;
    return error;
  }
}
