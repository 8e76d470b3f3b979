/** Writes the end of an operation into the state: where the container lives now, and whether the next runs may go on. */
import { kindOnly } from '../../model/guest-kind.ts';
import { stoppedKey } from '../../decide/health/stopped-by-hand.ts';
import { costOf } from '../../decide/times/cost.ts';
import { withoutOwnCount } from '../../decide/limits.ts';
import type { Incarnation } from '../../model/decision.ts';
import { emptyContainerState, type ContainerState } from '../../model/state.ts';
import type { Operation } from '../../model/operation.ts';
import { endOperation, hasBegun } from '../../model/phase.ts';
import type { Outcome } from './outcome.ts';
import { type OperationContext } from './steps.ts';

/** Kinds of operations that end well only when the service answers. */
const VERIFIED: ReadonlySet<Operation['kind']> = new Set(['failover', 'start', 'restart']);

/** Notes how an operation has ended, first in the state, and tells people. */
export async function end(context: OperationContext, outcome: Outcome): Promise<void> {
  const { op, operations, state, runtime, teller } = context;
  const now = runtime.clock.now();
  endOperation(op, outcome.status, now);
  await state.update((s) => {
    // If the failover of a dead node's container failed, the container has not been moved, so it is tried again.
    if ((op.status === 'cancelled' || op.status === 'failed') && !op.data.weStopped)
      Object.assign(s, withoutOwnCount(s, op.container, op.createdAt));
    s.containers[op.container] = after(s.containers[op.container] ?? emptyContainerState(), {
      op,
      outcome,
      now,
    });
  });
  operations.save(op);
  teller.tell({
    kind: 'operation-ended',
    operation: op.id,
    of: op.kind,
    container: op.container,
    status: outcome.status,
    text: outcome.text,
    next: outcome.next,
    since: op.data.detectedAt,
    ...costOf(op),
  });
}

/** Notes at once that the service answers, since the backup of its copy may still take hours. */
export async function noteAnswer(
  { op, state, runtime, teller }: OperationContext,
  text: string,
): Promise<void> {
  const now = runtime.clock.now();
  await state.update((s) => {
    const before = s.containers[op.container] ?? emptyContainerState();
    s.containers[op.container] = { ...before, ...inNewHome(before, newHome(op)), ...answering(op, now) };
  });
  const { outageMs, lostMs } = costOf({ ...op, status: 'done' });
  teller.tell({ kind: 'answers', operation: op.id, container: op.container, text, outageMs, lostMs });
}

/** Whether a failover has failed, or has cost something (a stop, a restore) but changed nothing. */
function isInVain(op: Operation): boolean {
  const { kind, status, data } = op;
  return (
    kind === 'failover' &&
    (status === 'cancelled' || status === 'failed') &&
    (data.weStopped || data.undoing?.kind === 'failed' || hasBegun(op, 'restore'))
  );
}

function after(
  before: ContainerState,
  { op, outcome, now }: { op: Operation; outcome: Outcome; now: number },
): ContainerState {
  const { status, text, whileAlive } = outcome;
  const record = { ...before };
  if (isInVain(op)) record.undone = { times: (before.undone?.times ?? 0) + 1, at: now };
  if (outcome.calledOff === true) record.calledOff = (before.calledOff ?? 0) + 1;
  else delete record.calledOff;
  if (status === 'error') {
    const only = whileAlive === undefined ? {} : { whileAlive };
    record.error = { at: now, reason: text, operation: op.id, ...only };
    if (op.kind === 'failover' && whileAlive === undefined) record.lastFailoverAt = now;
  }
  if (op.kind === 'failover' && op.data.onboot === true) record.onbootOwed = true;
  const copy = newHome(op);
  Object.assign(record, inNewHome(before, copy));
  if (copy !== null && status === 'done')
    Object.assign(record, {
      lastFailoverAt: now,
      // This success settles earlier errors.
      error: null,
      undone: null,
      // The person who stopped the original wants its copy to stay stopped, too.
      ...(op.action?.stopped === 'by-hand' ? { stoppedCopy: stoppedKey(copy) } : {}),
    });
  if (status === 'done' && VERIFIED.has(op.kind) && op.action?.stopped === undefined)
    Object.assign(record, answering(op, now));
  return record;
}

/** The verdict after a success. The checks have just passed, so the table need not wait for the next run. */
function answering({ data }: Operation, now: number): Pick<ContainerState, 'verdict' | 'lastHealthyAt'> {
  return { verdict: { kind: 'healthy', reason: 'it answers' }, lastHealthyAt: data.verifiedAt ?? now };
}

function inNewHome({ identity }: ContainerState, copy: Incarnation | null): Partial<ContainerState> {
  if (copy === null) return {};
  return {
    current: copy,
    failures: 0,
    successes: 0,
    firstFailureAt: null,
    restartedAt: null,
    // The copy has the same MACs. They are noted until the next run reads its own config, in case its node dies first.
    identity: identity === null ? null : { ...identity, cluster: copy.cluster, vmid: copy.vmid, readAt: 0 },
  };
}

/** The container's place after a failover: the last copy that was asked to start, or the one that it has gone back to. */
function newHome({ kind, id, action, data, createdAt }: Operation): Incarnation | null {
  const { target, live, back } = data;
  if (kind !== 'failover' || action === null) return null;
  if (back !== null) return { ...back, operation: id };
  if (target === null || live === null || !data.startAsked) return null;
  return {
    ...target,
    vmid: live.vmid,
    ...kindOnly(action.from),
    epoch: live.epoch,
    phase: 'live',
    since: live.since ?? data.verifiedAt ?? createdAt,
    operation: id,
    ...(data.volid === null ? {} : { source: data.volid }),
  };
}
