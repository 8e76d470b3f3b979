import { onAbort } from './abort.ts';
import { formatDuration } from './units.ts';

/** Time is injected everywhere, so that scenarios can run on a virtual clock. All times are milliseconds. */
export interface Clock {
  /** Milliseconds since the epoch. */
  now(): number;
  /** Resolves after `ms`; rejects with the signal's reason as soon as `signal` aborts. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** The machine's own clock. */
export const systemClock: Clock = {
  now: () => Date.now(),
  sleep: (ms, signal) =>
    new Promise((resolve, reject) => {
      if (signal?.aborted === true) return reject(abortReason(signal));
      const done = (): void => {
        signal?.removeEventListener('abort', aborted);
        resolve();
      };
      const aborted = (): void => {
        clearTimeout(timer);
        reject(abortReason(signal));
      };
      const timer = setTimeout(done, ms);
      signal?.addEventListener('abort', aborted, { once: true });
    }),
};

/** Thrown by `withDeadline` when the time is up. */
export class DeadlineError extends Error {
  constructor(ms: number) {
    super(`no response within ${formatDuration(ms)}`);
    this.name = 'DeadlineError';
  }
}

/**
 * A timer is only this late if the whole process has stalled: during a blocked write, or while the machine was
 * suspended.
 */
const STALL_THRESHOLD_MS = 500;

/**
 * The reason for cancelling a deadline's timer. It is shared, since abort() without a reason creates an exception each
 * time.
 */
const TIMER_CANCELLED = new Error('timer cancelled');

/** The reason a signal was aborted with, as an Error. */
export function abortReason(signal: AbortSignal | undefined): Error {
  const reason: unknown = signal?.reason;
  return reason instanceof Error ? reason : new Error('aborted');
}

/**
 * Runs `work` with a signal that aborts after `ms` on `clock`, or when the outer `signal` does. A stalled process can't
 * read responses, so `work` gets that time back afterwards, at most `ms` more. Rejects with DeadlineError when the time
 * is up, even if `work` ignores its signal.
 */
export async function withDeadline<T>(
  clock: Clock,
  ms: number,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const timer = new AbortController();
  let giveUp = (_reason: Error): void => undefined;
  const abortPromise = new Promise<never>((_, reject) => {
    giveUp = (reason) => {
      // Rejects first, since the error that `work` throws on abort is less informative.
      reject(reason);
      controller.abort(reason);
    };
  });
  abortPromise.catch(() => undefined);
  const removeListener =
    signal === undefined ? undefined : onAbort(signal, () => giveUp(abortReason(signal)));
  const waitForDeadline = async (): Promise<void> => {
    const due = clock.now() + ms;
    await clock.sleep(ms, timer.signal);
    const lateMs = clock.now() - due;
    if (lateMs > STALL_THRESHOLD_MS) await clock.sleep(Math.min(lateMs, ms), timer.signal);
  };
  waitForDeadline().then(
    () => giveUp(new DeadlineError(ms)),
    () => undefined,
  );
  try {
    return await Promise.race([work(controller.signal), abortPromise]);
  } finally {
    timer.abort(TIMER_CANCELLED);
    removeListener?.();
  }
}
