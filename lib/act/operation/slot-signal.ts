/** Lets operations of the same process wake each other up, so that a waiting one need not search the journals. */
import type { Clock } from '../../util/clock.ts';

const WOKEN = new Error('a restore is over');

export class SlotSignal {
  readonly #waiting = new Set<AbortController>();
  readonly #carried = new Set<string>();

  /** Runs `work`, which carries out that operation. */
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
   * Whether this process carries out the operation. If it has stopped while its journal still says running, another run goes on
   * with it.
   */
  isCarried(operation: string): boolean {
    return this.#carried.has(operation);
  }

  /** Wakes up the waiting operations, since a turn may have become free. */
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
