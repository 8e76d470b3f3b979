/** The interface of a lock, however it is implemented, and of its holder. */
import type { StateError, LockedError } from '../../util/errors.ts';

export interface Lock {
  /** The time before the first repeated try, and the longest wait unless the caller says otherwise. */
  readonly pollMs: number;
  readonly timeoutMs: number;
  /** Tries once. Throws StateError when the folder can't be written, StandbyError without quorum. */
  tryAcquire(): HeldLock | BusyLock;
}

export interface HeldLock {
  readonly mine: true;
  /** Called once before the work, to tidy up. */
  begin?(): void;
  /** Throws LockedError when others may have the lock by now. Call it right before each change under the lock. */
  assertHeld(): void;
  /** Throws StateError when the lock can't be released; the error says when others can go on. */
  release(): void;
}

export interface BusyLock {
  readonly mine: false;
  /** The error that names the holder, and what a person can do. */
  readonly refusal: (waitedMs: number) => LockedError | StateError;
}
