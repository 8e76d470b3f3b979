/**
 * Runs the steps of an operation, journal first. The order matters: the start of a step is on disk before any of its
 * requests is sent, and the result is written last. An operation that is killed at any point resumes from that record.
 * For PVE tasks, see task.ts.
 */

import { isUnanswered } from '../../decide/proof/failed-reads.ts';
import { unknownQuorumAt } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { Target, ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation, StepRecord } from '../../model/operation.ts';
import { hasTakenOver } from '../../model/phase.ts';
import { isNotable, notedAs, type StepNote } from '../../model/step-note.ts';
import type { PveApi } from '../../pve/api.ts';
import { readQuorum } from '../../pve/quorate.ts';
import { withNext } from '../../util/advice.ts';
import { FailedError, messageOf, rethrowIfResumable, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { ActContext } from './context.ts';
import { withHeartbeat } from './heartbeat.ts';

export interface OperationContext extends ActContext {
  readonly op: Operation;
  /** The entry that the operation started with, even if the inventory has changed since. */
  readonly guest: ProtectedGuest;
}

/**
 * A step of an operation. `run` must be safe to repeat after an interruption at any point, and returns a one-sentence
 * note. Its journal changes are saved when it ends and before each task. It saves explicitly only data that another
 * write depends on.
 */
export interface Step {
  readonly name: string;
  readonly run: (context: OperationContext, record: StepRecord) => Promise<StepNote>;
}

/** Runs one step, unless the journal shows it as done. */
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
  let reported: StepNote;
  try {
    const run = (): Promise<StepNote> => withHeartbeat(context, () => step.run(context, record));
    // Keep retrying unresponsive addresses until the copy's start has been requested.
    const { timeouts } = context;
    reported = await (timeouts === undefined || hasTakenOver(op) ? run() : timeouts.during(run));
    Object.assign(record, notedAs(reported));
  } catch (error) {
    rethrowIfResumable(error, context.signal);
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
    note: withNext({ text: record.note, next: record.next }),
    ...(record.result === 'skipped' ? { skipped: true } : {}),
    ...(isNotable(reported) ? { [INTERNAL]: { isNotable: true } } : {}),
  });
}

/** Thrown when no endpoint has quorum. Nothing is written to such a cluster. */
export class NoQuorumError extends FailedError {
  /** No endpoint has responded, or the quorum is unknown, so the cluster may only be slow. */
  readonly isUnanswered: boolean;
  readonly isUnknown: boolean;

  constructor(cluster: string, views: ClusterView['endpoints']) {
    const isUnknown = unknownQuorumAt(views) !== undefined;
    const what = isUnknown
      ? `the quorum of cluster ${cluster} is unknown`
      : `no endpoint of cluster ${cluster} has quorum`;
    super(`${what}: ${views.map((v) => `${v.endpoint} ${v.error ?? 'has no quorum'}`).join('; ')}`, {
      hint: 'nothing is written without quorum; the operation resumes when quorum is restored',
    });
    this.isUnknown = isUnknown;
    this.isUnanswered = isUnknown || isUnanswered(views);
  }
}

/** The API of the cluster, with writes going to an endpoint whose view is quorate now (no change without quorum). */
export async function quorateApi(context: ActContext, cluster: string): Promise<PveApi> {
  const api = context.apis.get(cluster);
  if (api === undefined) throw new FailedError(`cluster ${cluster} is no longer in the inventory`);
  const { runtime, signal } = context;
  let views = await readQuorum(api, runtime.clock, signal);
  // The only online endpoint may be busy: one slow response does not mean that quorum is lost.
  if (views.every(({ ok }) => !ok)) views = await readQuorum(api, runtime.clock, signal);
  const quorate = views.find((view) => view.quorate);
  if (quorate === undefined) throw new NoQuorumError(cluster, views);
  api.useEndpoint(quorate.endpoint);
  return api;
}

/** Why a cluster has no quorum; null if it has quorum. */
export async function lostQuorum(context: ActContext, cluster: string): Promise<NoQuorumError | null> {
  try {
    await quorateApi(context, cluster);
    return null;
  } catch (error) {
    if (!(error instanceof NoQuorumError)) throw error;
    return error;
  }
}

/** Whether a node's API responds. A failed request does not count as a response. */
export async function nodeResponds(
  { apis, signal }: Pick<ActContext, 'apis' | 'signal'>,
  { cluster, node }: Target,
): Promise<boolean> {
  try {
    return (await apis.get(cluster)?.nodeAnswers(node, { signal })) === true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return false;
  }
}
