/**
 * The errors that may cross a module boundary. Each message is one sentence for the operator: what happened, to which
 * guest, node or storage, why, and what to do next. Everything else that is thrown is a bug.
 */

import type { Advice } from './step.ts';

/** Exit codes, as documented in docs/reference/commands.md. Unknown codes must be treated as failure. */
export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  unhealthy: 3,
  blocked: 4,
  inconclusive: 5,
  locked: 75,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Base of all expected errors. `exitCode` is what the process ends with; `hint` says what to do next. */
export class ProxwardenError extends Error {
  readonly exitCode: ExitCode;
  readonly hint: Advice | undefined;
  /** The message without its subject, for readers who already know the subject. */
  readonly reason: string;
  /** The message and the hint in parts, if there are several obstacles. */
  readonly list: ObstacleList | undefined;
  constructor(message: string, options: ErrorDetails & { exitCode: ExitCode }) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = new.target.name;
    this.exitCode = options.exitCode;
    this.hint = options.hint ?? undefined;
    this.reason = options.reason ?? message;
    this.list = options.list;
  }
}

export type ErrorDetails = {
  hint?: Advice | null | undefined;
  cause?: unknown;
  reason?: string;
  list?: ObstacleList;
};

/** A terminal shows each reason and each step on its own line. */
export interface ObstacleList {
  readonly heading: string;
  readonly reasons: readonly string[];
  readonly steps: readonly Advice[];
}

export function hintOf(error: unknown): Advice | null {
  return (error instanceof ProxwardenError ? error.hint : undefined) ?? null;
}

/** The arguments of an error whose message is `SUBJECT: REASON`. */
export function withSubject(
  subject: string,
  reason: string,
  extra: ErrorDetails = {},
): [string, ErrorDetails] {
  return [`${subject}: ${reason}`, { ...extra, reason }];
}

/** A requested action could not be done. Exit 1. */
export class FailedError extends ProxwardenError {
  constructor(message: string, extra: ErrorDetails = {}) {
    super(message, { exitCode: EXIT.failed, ...extra });
  }
}

/**
 * A state file of this host can't be read, trusted or written. This implies nothing about any guest: the current work
 * stops without further requests, and the next run resumes it. Exit 1.
 */
export class StateError extends FailedError {
  /** A corrupt file that an operator may simply move away, with the digest of its content. */
  readonly dispensable: { readonly path: string; readonly sha256: string } | undefined;
  constructor(message: string, extra: ErrorDetails & { dispensable?: StateError['dispensable'] } = {}) {
    super(message, extra);
    this.dispensable = extra.dispensable;
  }
}

/** An operator interrupted the command. The message says what was changed until then. Exit 1. */
export class InterruptedError extends FailedError {}

/** Wrong flags, an invalid inventory, an unknown guest. Nothing was changed. Exit 2. */
export class InputError extends ProxwardenError {
  constructor(message: string, extra: ErrorDetails = {}) {
    super(message, { exitCode: EXIT.usage, ...extra });
  }
}

/** A node was named where a guest is expected. */
export class NodeAsGuestError extends InputError {
  readonly node: string;
  constructor(message: string, node: string) {
    super(message);
    this.node = node;
  }
}

/** Acting would be unsafe, or a plan is stale: an operator has to act. Exit 4. */
export class BlockedError extends ProxwardenError {
  constructor(message: string, extra: ErrorDetails = {}) {
    super(message, { exitCode: EXIT.blocked, ...extra });
  }
}

/**
 * Thrown when an operation can neither continue nor be rolled back now. It stays open, and each run retries until the
 * operation is too old to be resumed.
 */
export class DeferredError extends BlockedError {}

/** In a mutual pair, the command is for the instance on that node. */
export class OtherInstanceError extends BlockedError {
  readonly node: string;
  constructor(message: string, node: string) {
    super(message, { hint: `repeat the command on ${node}` });
    this.node = node;
  }
}

/** ProxWarden could not observe enough of the clusters to reach a conclusion. Exit 5. */
export class InconclusiveError extends ProxwardenError {
  constructor(message: string, extra: ErrorDetails = {}) {
    super(message, { exitCode: EXIT.inconclusive, ...extra });
  }
}

/** Another run holds the lock or the operation's lease. Normal under cron. Exit 75. */
export class LockedError extends ProxwardenError {
  constructor(message: string, extra: ErrorDetails = {}, exitCode: ExitCode = EXIT.locked) {
    super(message, { exitCode, ...extra });
  }
}

/**
 * This ProxWarden host must not act now, because nothing could be journalled; other hosts may. Its unfinished work
 * stays in the journal, for the host that resumes it. Exit 5.
 */
export class ReadOnlyStateError extends LockedError {
  constructor(message: string, extra: ErrorDetails = {}) {
    super(message, extra, EXIT.inconclusive);
  }
}

/**
 * The outcome of a failed request. `not-sent`: the server received nothing. `refused`: the server rejected it.
 * `unknown`: it may have been carried out, so the actual state must be read before the next step.
 */
export type Outcome = 'not-sent' | 'refused' | 'unknown';

/** A request to a Proxmox VE API failed. Exit 1. */
export class PveError extends ProxwardenError {
  readonly outcome: Outcome;
  /** HTTP status, or undefined if there was no response. */
  readonly status: number | undefined;
  constructor(
    message: string,
    options: { outcome: Outcome; status?: number | undefined; hint?: Advice | undefined; cause?: unknown },
  ) {
    super(message, { exitCode: EXIT.failed, hint: options.hint, cause: options.cause });
    this.outcome = options.outcome;
    this.status = options.status;
  }
}

/** The server's certificate is not the pinned one, so nothing was sent. */
export class FingerprintError extends PveError {}

/** The message of any thrown value; never a stack. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.message !== '') return error.message;
  // Node's error for a name with several addresses has no message.
  const inner = error instanceof AggregateError ? error.errors.map(messageOf) : [];
  return inner.join(', ') || (errnoOf(error) ?? error.name);
}

/** A failed read as a clause. The error of a request mostly names its subject already; otherwise `what` does. */
export function failedReadText(what: string, error: unknown): string {
  const message = messageOf(error);
  return /^(reading|listing) .*: /.test(message)
    ? message.replace(': ', ' failed: ')
    : `reading ${what} failed: ${message}`;
}

/**
 * Whether an error only ends this process's part of an operation and implies nothing about the cluster: the process was
 * interrupted, another one has the lease or the lock, the journal can't be written, or the operation can't be rolled
 * back yet. The operation then stays in the journal unchanged, and the next run resumes it.
 */
export function isResumable(
  error: unknown,
  { signal }: { readonly signal: AbortSignal | undefined },
): boolean {
  return (
    signal?.aborted === true ||
    error instanceof LockedError ||
    error instanceof StateError ||
    error instanceof DeferredError
  );
}

/*
 * Error policies. A catch clause that continues after a failure begins with one of these calls, unless it tests for one
 * specific condition (ENOENT, a 403, a held lock). `signal` is the one that the failed work listened to. The signal
 * decides what is an interruption, not the error's class: an aborted request throws PveError too.
 */

/**
 * "A read may fail": returns only for a failed request to Proxmox VE, so that the caller can treat the result as
 * unknown. It also suits a single write whose failure the caller handles. Rethrows everything else.
 */
export function rethrowUnlessRequestFailed(
  error: unknown,
  signal: AbortSignal | undefined,
): asserts error is PveError {
  rethrowUnlessExpected(error, signal);
  if (!(error instanceof PveError)) throw error;
}

/**
 * "A step may fail": returns for an expected failure inside an operation, so that the caller can record it and
 * continue. Rethrows what must stop this process's work on the operation: a lost lock or lease, an unwritable journal,
 * a postponement.
 */
export function rethrowUnlessStepFailed(
  error: unknown,
  signal: AbortSignal | undefined,
): asserts error is ProxwardenError {
  rethrowUnlessExpected(error, signal);
  rethrowIfResumable(error, signal);
}

/**
 * "The operation must end in order": returns even for a bug, so that the caller can roll back, clean up or close its
 * journal. The caller still has to report the error as the operation's failure.
 */
export function rethrowIfResumable(error: unknown, signal: AbortSignal | undefined): void {
  if (isResumable(error, { signal })) throw error;
}

/**
 * What the first two policies share: bugs and interruptions are rethrown. Call it directly only around a whole job (one guest of
 * several, one run of a loop), where even a lost lock ends that job alone.
 */
export function rethrowUnlessExpected(
  error: unknown,
  signal: AbortSignal | undefined,
): asserts error is ProxwardenError {
  if (signal?.aborted === true || !(error instanceof ProxwardenError)) throw error;
}

/** The code of an operating system error (`ENOENT`), or undefined when it is something else. */
export function errnoOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Returns the result of a system call; undefined if it fails. */
export function trySyscall<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (errnoOf(error) === undefined) throw error;
    return undefined;
  }
}

/** The result of an API request; undefined: the request has failed. */
export async function orUnknown<T>(
  read: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return undefined;
  }
}
