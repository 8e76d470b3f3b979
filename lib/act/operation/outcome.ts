import { BlockedError, FailedError, messageOf } from '../../util/errors.ts';
import type { RollbackCause, Operation } from '../../model/operation.ts';

/** Thrown by a step to end the operation quietly, since nothing (more) needs to be done. */
export class CancelledError extends Error {}

/**
 * How an operation has ended, with one sentence. `cancelled`: everything is as it was. `failed`: not all of it could be put
 * back. After both, the next run decides anew. `error`: a person has to decide, and ProxWarden does nothing until `ack`.
 */
export interface OperationOutcome {
  readonly status: Exclude<Operation['status'], 'running'>;
  readonly text: string;
  /** The next step for a person. */
  readonly next?: string | undefined;
  /**
   * For `error`: ProxWarden does nothing only as long as the container's node lives. Whatever the person has to decide, the
   * container must not stay dead.
   */
  readonly whileAlive?: true;
  /** A start or restart in place has ended before the guest was tried, so it does not count as a restart. */
  readonly calledOff?: boolean;
}

/** Only a person can decide how to go on. Until then everything is put back. */
export class ActionRequiredError extends FailedError {}

/** A started copy answers, but not as its checks want. It may have served people, so it stays. */
export class UnexpectedResponseError extends FailedError {}

/** The part of an error that goes into the journal. */
export function errorToCause(error: unknown): RollbackCause {
  return { cause: messageOf(error), kind: causeKindOf(error) };
}

function causeKindOf(error: unknown): RollbackCause['kind'] {
  if (error instanceof CancelledError) return 'cancelled';
  if (error instanceof BlockedError) return 'blocked';
  if (error instanceof UnexpectedResponseError) return 'answers';
  return error instanceof ActionRequiredError ? 'person' : 'failed';
}

/** Makes an error from a journalled cause, so that after a cut the operation ends as it would have without one. */
export function causeToError({ cause, kind }: RollbackCause): Error {
  switch (kind) {
    case 'cancelled':
      return new CancelledError(cause);
    case 'blocked':
      return new BlockedError(cause);
    case 'answers':
      return new UnexpectedResponseError(cause);
    case 'person':
      return new ActionRequiredError(cause);
    case 'failed':
      return new FailedError(cause);
  }
}
