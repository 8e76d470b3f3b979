/** Lets operations in the same process wake each other, so that a waiting operation need not poll the journals. */

import type { Clock } from '../../util/clock.ts';

const WOKEN = new Error('a restore is over');

export class SlotSignal {
  readonly #waiting = new Set<AbortController>();
  readonly #carried = new Set<string>();

  /** Runs `work`, and marks the operation as executing in this process meanwhile. */
  async carrying<T>(operation: string, work: () => Promise<T>): Promise<T> {
    this.#carried.add(operation);
    try {
      return await work();
    } finally {
      this.#carried.delete(operation);
      this.over();
    }
  }

  /**
   * Whether this process is executing the operation. If it has stopped while its journal still shows it as running,
   * another run resumes it.
   */
  isCarried(operation: string): boolean {
    return this.#carried.has(operation);
  }

  /** Whether this process is executing no operation. */
  isIdle(): boolean {
    return this.#carried.size === 0;
  }

  /** Wakes the waiting operations, because a slot may have become free. */
  over(): void {
    for (const controller of this.#waiting) controller.abort(WOKEN);
  }

  /** Resolves at the next `over`, or after `ms` on `clock`. Rejects with the signal's reason when that aborts. */
  async next(clock: Clock, ms: number, signal: AbortSignal | undefined): Promise<void> {
    const woken = new AbortController();
    this.#waiting.add(woken);
    try {
      await clock.sleep(ms, signal === undefined ? woken.signal : AbortSignal.any([signal, woken.signal]));
    } catch (error) {
      if (signal?.aborted === true || !woken.signal.aborted) throw error;
    } finally {
      this.#waiting.delete(woken);
    }
  }
}
