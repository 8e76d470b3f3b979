import type { Arrival } from '../../model/events.ts';
import type { INTERNAL } from '../../model/internal.ts';
import type { RollbackCause, Operation } from '../../model/operation.ts';
import type { Advice } from '../../util/advice.ts';
import { BlockedError, FailedError, messageOf, ProxwardenError, PveError } from '../../util/errors.ts';
import { redactAdvice } from '../../util/redact.ts';

/** Thrown by a step to end the operation quietly, since nothing (more) needs to be done. */
export class CancelledError extends Error {
  readonly hint: Advice | undefined;
  constructor(message: string, options?: ErrorOptions & { readonly hint?: Advice | undefined }) {
    super(message, options);
    this.hint = options?.hint;
  }
}

/**
 * An operation's outcome, with a one-sentence summary. `cancelled`: everything is as it was. `failed`: not everything
 * could be reverted, or a step is to be repeated. After either, the next run decides again. `error`: an operator must decide, and ProxWarden takes
 * no action until `ack`.
 */
export interface OperationOutcome {
  readonly status: Exclude<Operation['status'], 'running'>;
  readonly text: string;
  /** `text` without the time of the next attempt, which later polls state again. */
  readonly cause?: string;
  /** The operator's next step. */
  readonly next?: Advice | undefined;
  /** For `done`: the part of `text` that is left for the operator: a repair, or an optional step. */
  readonly followUp?: Advice | undefined;
  readonly [INTERNAL]?: Arrival | undefined;

  /**
   * For `error`: the error state applies only while the guest's node is online. If that node fails, the guest must not
   * stay down because a decision is pending.
   */
  readonly whileAlive?: true;
  /** For `done`: the copy has passed its checks, but its node no longer reports it as running. */
  readonly isDown?: true;
  /** A start or restart in place has ended before the guest was tried, so it does not count as a restart. */
  readonly calledOff?: boolean;
}

/** Only an operator can decide how to continue. Until then, everything is rolled back. */
export class ActionRequiredError extends FailedError {}

/** A started copy responds, but not as its checks expect. It may have served clients, so it is kept. */
export class UnexpectedResponseError extends FailedError {}

/** The part of an error that goes into the journal. */
export function errorToCause(error: unknown): RollbackCause {
  const hint = stepAfter(error);
  return {
    cause: messageOf(error),
    kind: causeKindOf(error),
    ...(hint === undefined ? {} : { hint: redactAdvice(hint) }),
  };
}

/** The operator's step after this failure. The hint of a failed request knows nothing of the operation. */
export function stepAfter(error: unknown): Advice | undefined {
  const hasStep =
    error instanceof CancelledError || (error instanceof ProxwardenError && !(error instanceof PveError));
  return hasStep ? error.hint : undefined;
}

function causeKindOf(error: unknown): RollbackCause['kind'] {
  if (error instanceof CancelledError) return 'cancelled';
  if (error instanceof BlockedError) return 'blocked';
  if (error instanceof UnexpectedResponseError) return 'answers';
  return error instanceof ActionRequiredError ? 'person' : 'failed';
}

/** Recreates an error from a journaled cause, so that an interruption does not change the operation's outcome. */
export function causeToError({ cause, kind, hint }: RollbackCause): Error {
  switch (kind) {
    case 'cancelled':
      return new CancelledError(cause, { hint });
    case 'blocked':
      return new BlockedError(cause, { hint });
    case 'answers':
      return new UnexpectedResponseError(cause, { hint });
    case 'person':
      return new ActionRequiredError(cause, { hint });
    case 'failed':
      return new FailedError(cause, { hint });
  }
}
