/** The interface of a lock, however it is implemented, and of its holder. */

import type { StateError, LockedError } from '../../util/errors.ts';

export interface Lock {
  /** The delay before the first retry, and the default timeout. */
  readonly pollMs: number;
  readonly timeoutMs: number;
  /** Tries once. Throws StateError when the directory can't be written, ReadOnlyStateError without quorum. */
  tryAcquire(): HeldLock | BusyLock;
}

export interface HeldLock {
  readonly mine: true;
  /** Called once before the work, to clean up. */
  begin?(): void;
  /** Throws LockedError when others may have the lock by now. Call it right before each change under the lock. */
  assertHeld(): void;
  /** Throws StateError when the lock can't be released; the message states when other processes can continue. */
  release(): void;
}

export interface BusyLock {
  readonly mine: false;
  /** The error that names the holder and what the operator can do. */
  readonly refusal: (waitedMs: number) => LockedError | StateError;
}
