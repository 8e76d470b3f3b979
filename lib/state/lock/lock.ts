/**
 * The lock between processes that share a state directory. It is held for a read-modify-write, which takes
 * milliseconds, and never during a restore. The implementation depends on the file system: ticket-lock.ts,
 * cluster-lock.ts.
 */

import type { Clock } from '../../util/clock.ts';
import { isOnClusterFs } from '../../util/cluster-files.ts';
import { messageOf, StateError } from '../../util/errors.ts';
import { beginWait, refreshWaitLine } from '../../util/waits.ts';
import { clusterLock } from './cluster-lock.ts';
import { ticketLock } from './ticket-lock.ts';
import type { Lock, HeldLock } from './types.ts';

export interface LockOptions {
  readonly clock: Clock;
  /** How long to wait for the lock. Default: 10 s, on pmxcfs 30 s. */
  readonly timeoutMs?: number;
}

const WAIT_LABEL = 'another run to unlock the state directory';
const MAX_RETRY_DELAY_MS = 100;

/** The locks that this process currently holds, by directory. */
const holding = new Map<string, HeldLock>();

/**
 * Runs `work` while this process holds the lock of the state directory `dir` (absolute, without symbolic links). `work`
 * must be synchronous and must not take the lock again; its `assertHeld` argument throws LockedError when the lock has
 * been held for too long. Throws LockedError when another process holds the lock beyond the timeout, and StateError
 * when the directory can't be written, or when a process that is not visible from here has evidently abandoned the
 * lock.
 */
export async function withLock<T>(
  dir: string,
  options: LockOptions,
  work: (assertHeld: () => void) => T,
): Promise<T> {
  const lock = lockOf(dir, options.clock);
  const timeoutMs = options.timeoutMs ?? lock.timeoutMs;
  const waits = retryDelays(lock, timeoutMs);
  const endWait = beginWait(WAIT_LABEL, 'cause');
  try {
    for (;;) {
      const taken = lock.tryAcquire();
      if (taken.mine) return runHolding(dir, taken, work);
      const { value: ms } = waits.next();
      if (ms === undefined) throw taken.refusal(timeoutMs);
      await options.clock.sleep(ms);
    }
  } finally {
    endWait();
  }
}

/**
 * Like withLock, for callers that must not await (an operation's journal is written between two statements). It blocks
 * the process while it waits, in real time; the lock is only ever held for milliseconds.
 */
export function withLockSync<T>(dir: string, options: LockOptions, work: (assertHeld: () => void) => T): T {
  const lock = lockOf(dir, options.clock);
  const timeoutMs = options.timeoutMs ?? lock.timeoutMs;
  const pause = new Int32Array(new SharedArrayBuffer(4));
  const waits = retryDelays(lock, timeoutMs);
  const endWait = beginWait(WAIT_LABEL, 'cause');
  try {
    for (;;) {
      const taken = lock.tryAcquire();
      if (taken.mine) return runHolding(dir, taken, work);
      const { value: ms } = waits.next();
      if (ms === undefined) throw taken.refusal(timeoutMs);
      Atomics.wait(pause, 0, 0, ms);
      refreshWaitLine();
    }
  } finally {
    endWait();
  }
}

/** Like withLockSync, for a file that may also be changed in the middle of an update of the state. */
export function withReentrantLock<T>(
  dir: string,
  options: LockOptions,
  work: (assertHeld: () => void) => T,
): T {
  const held = holding.get(dir);
  return held === undefined ? withLockSync(dir, options, work) : work(() => held.assertHeld());
}

/**
 * The delays between attempts, in ms, until the timeout is used up. They increase, because 100 processes that retry 50
 * times a second would starve the lock holder of CPU. Elapsed time is the sum of the delays, since the system clock may
 * be set meanwhile.
 */
function* retryDelays({ pollMs }: Lock, timeoutMs: number): Generator<number, undefined> {
  let next = pollMs;
  for (let left = timeoutMs; left > 0;) {
    const wait = Math.min(next, left);
    yield wait;
    left -= wait;
    next = Math.max(pollMs, Math.min(next * 2, MAX_RETRY_DELAY_MS));
  }
  return undefined;
}

function lockOf(dir: string, clock: Clock): Lock {
  if (holding.has(dir)) throw new Error(`bug: the lock of ${dir} was asked for by its holder`);
  return isOnClusterFs(dir) ? clusterLock(dir, clock) : ticketLock(dir);
}

function runHolding<T>(dir: string, held: HeldLock, work: (assertHeld: () => void) => T): T {
  holding.set(dir, held);
  let result: T;
  try {
    held.begin?.();
    result = work(() => held.assertHeld());
    if (result instanceof Promise) throw new Error('bug: the work under the lock must be synchronous');
  } catch (error) {
    release(dir, held, error);
    throw error;
  }
  release(dir, held);
  return result;
}

/** `failure`: the error of the work, so that it isn't lost when releasing fails, too. */
function release(dir: string, held: HeldLock, failure?: unknown): void {
  holding.delete(dir);
  try {
    held.release();
  } catch (releaseError) {
    if (failure === undefined) throw releaseError;
    throw new StateError(`${messageOf(failure)}; also: ${messageOf(releaseError)}`, { cause: failure });
  }
}
