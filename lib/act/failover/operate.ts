/** Begins operations, and goes on with those that were cut. */
import type { Decision } from '../../model/decision.ts';
import { startedText } from '../../decide/times/expected.ts';
import {
  BlockedError,
  FailedError,
  LockedError,
  messageOf,
  NotYet,
  StateError,
  staysInHand,
} from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { isOnlySeenToRun } from '../../model/only-runs.ts';
import { emptyContainerState } from '../../model/state.ts';
import type { Operation } from '../../model/operation.ts';
import { describeOwner } from '../../state/lock/owner.ts';
import { formatAgo } from '../../units.ts';
import { entryOf } from '../operation/entry.ts';
import type { ActContext } from '../operation/context.ts';
import { ageOf, noteWait } from '../operation/age.ts';
import { forgetHandOver } from '../operation/hand-over.ts';
import { keepingLease, watchOwner } from '../operation/heartbeat.ts';
import { knownTimes } from '../operation/journals.ts';
import { finishCut, goingOn } from '../operation/interrupted.ts';
import { end } from '../operation/end.ts';
import { abandonCopy, actionOf, runFailover, stepNames } from './failover.ts';
import { inPlaceSteps, runInPlace } from './in-place.ts';
import { NoQuorum, type OperationContext } from '../operation/steps.ts';
import { newOperation } from '../operation/new.ts';
import type { Outcome } from '../operation/outcome.ts';
import { NotItsTurn, takesTurnLater, waitingFor } from '../operation/restore-slot.ts';

/** A resumed operation older than this ends as `error`, since too much may have changed; but not one that has succeeded. */
const RESUME_LIMIT_MS = 2 * 3_600_000;

/** A decision to carry out. */
export interface Begin {
  readonly container: Container;
  readonly decision: Decision;
}

/**
 * Journals a new operation for a decision that acts. Throws LockedError when the container has one already, and NotItsTurn when
 * it has to wait.
 */
export async function begin(context: ActContext, { container, decision }: Begin): Promise<Operation> {
  const { runtime, state } = context;
  const kind = decision.kind;
  if (kind !== 'failover' && kind !== 'start' && kind !== 'restart')
    throw new FailedError(`${container.name}: nothing to do (${kind})`);
  const record = state.read().containers[container.name] ?? emptyContainerState();
  const { action } = decision;
  const way = action === null ? null : knownTimes(context).wayBack(action, null, isOnlySeenToRun(container));
  const data = {
    detectedAt: record.firstFailureAt,
    inPlace: kind === 'failover' ? null : decision.current,
    turn: action === null || !takesTurnLater(action),
    ...(way == null ? {} : { expected: { ms: way.restoreMs + way.answerMs, answers: way.answers } }),
  };
  const op = newOperation(context, container, { kind, reason: decision.why, action, data }, (running) => {
    const why = action === null ? null : waitingFor(context, action, running);
    if (why !== null) throw new NotItsTurn(`${container.name} waits for its turn: ${why}`);
  });
  context.teller.tell({
    kind: 'operation-started',
    operation: op.id,
    of: op.kind,
    container: op.container,
    what: startedText(op),
    steps: stepsOf(op),
    since: op.data.detectedAt,
    byHand: action !== null && action.mode !== 'automatic',
  });
  if (kind !== 'failover')
    await state.update((s) => {
      const current = s.containers[container.name] ?? emptyContainerState();
      s.containers[container.name] = {
        ...current,
        ...(current.restartedAt === null ? { calledOff: undefined } : {}),
        restartedAt: runtime.clock.now(),
        failures: 0,
        firstFailureAt: current.firstFailureAt,
      };
    });
  return op;
}

/** Takes over an operation whose owner is dead, or goes on with our own. Throws LockedError when its owner lives. */
export async function takeOver(context: ActContext, op: Operation): Promise<void> {
  await watchOwner(context, op);
  if (!context.operations.claim(op))
    throw new LockedError(
      `${op.id} (${op.container}) is being worked on by ${describeOwner(op.lease)}, or has just ended`,
      { hint: `\`proxwarden history ${op.container}\` shows how far it is` },
    );
  context.teller.tell({
    kind: 'operation-resumed',
    operation: op.id,
    container: op.container,
    after: lastDone(op, 'its beginning'),
    steps: stepsOf(op),
  });
}

/** The names of the steps, for a progress display; none for an operation that is given up. */
function stepsOf(op: Operation): string[] {
  if (op.kind === 'failover') return stepNames(actionOf(op));
  return op.kind === 'start' || op.kind === 'restart' ? inPlaceSteps(op.kind) : [];
}

/** Carries an operation to its end, and records that. When the signal aborts, the operation stays in the journal and is resumed later. */
export async function carryOut(context: ActContext, op: Operation): Promise<Outcome> {
  const operation: OperationContext = { ...context, op, container: entryOf(op) };
  const begunAt = context.runtime.clock.now();
  let outcome: Outcome;
  try {
    outcome = await context.turns.carrying(op.id, () => run(operation));
  } catch (error) {
    if (context.signal?.aborted === true) {
      context.operations.save(op);
      const more = goingOn(operation);
      throw new FailedError(
        `${op.id} (${op.container}) was interrupted after ${lastDone(op)}; its progress is in the journal${more === null ? '' : `, ${more}`}`,
        { hint: goOnHint(op), cause: error },
      );
    }
    if (error instanceof StateError)
      throw new StateError(
        `${op.id} (${op.container}) has stopped after ${lastDone(op)}: ${messageOf(error)}; nothing more of it was asked for`,
        { hint: goOnHint(op), cause: error },
      );
    if (error instanceof NotYet) {
      // An operation does not age while it waits for others.
      noteWait(op, begunAt, context.runtime.clock.now());
      context.operations.save(op);
      forgetHandOver(operation, op);
    }
    if (staysInHand(error, context)) throw error;
    await abandonCopy(operation);
    outcome = { status: error instanceof NoQuorum ? 'failed' : 'error', text: messageOf(error) };
  }
  await end(operation, outcome);
  return outcome;
}

function lastDone(op: Operation, none = 'no step'): string {
  return op.steps.findLast((s) => s.status === 'done')?.name ?? none;
}

function goOnHint(op: Operation): string {
  return `the next \`proxwarden check-and-failover\` goes on with it, or \`proxwarden failover ${op.container} --resume ${op.id}\``;
}

async function run(context: OperationContext): Promise<Outcome> {
  const { op, runtime } = context;
  switch (op.kind) {
    case 'backup':
    case 'prune':
    case 'restore':
    case 'reconcile':
    case 'cleanup':
    case 'drill':
    case 'standby':
    case 'rehearsal':
      return keepingLease(context, () => finishCut(context));
    case 'failover':
    case 'start':
    case 'restart':
      break;
  }
  // A copy whose service has answered is a success, however late the remaining steps are done (rule 8). None of them starts
  // anything.
  const succeeded = op.kind === 'failover' && op.data.verifiedAt !== null;
  if (ageOf(op, runtime.clock.now()) > RESUME_LIMIT_MS && !succeeded) {
    await abandonCopy(context);
    return {
      status: 'error',
      text: `it was begun ${formatAgo(op.createdAt, runtime.clock.now())}, too long ago to go on with it: see what there is of ${op.container} now`,
    };
  }
  return op.kind === 'failover' ? runFailover(context, actionOf(op)) : runInPlace(context, op.kind);
}

/** Throws the error that an outcome means for the process; nothing for `done`. */
export function assertDone(op: Operation, outcome: Outcome): void {
  const text = `${op.container}: ${op.id} ${outcome.status}: ${outcome.text}`;
  if (outcome.status === 'error')
    throw new FailedError(text, {
      hint: `\`proxwarden status ${op.container}\`; when it is mended, \`proxwarden ack ${op.container}\``,
    });
  // The operation was undone after a failure, so the person did not get the requested result.
  if (outcome.status === 'failed' || (outcome.status === 'cancelled' && op.data.undoing?.kind === 'failed'))
    throw new FailedError(text, { hint: `\`proxwarden status ${op.container}\`` });
  if (outcome.status === 'cancelled') throw new BlockedError(text);
}
