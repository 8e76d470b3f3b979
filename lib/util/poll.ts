import type { Clock } from './clock.ts';
import { beginWait } from './waits.ts';

export interface Polling<T> {
  /** The subject of the wait, as a terminal shows it: `pve1 to get quorum`. */
  readonly what: string;
  readonly everyMs: number;
  readonly limitMs: number;
  readonly read: () => T | Promise<T>;
  readonly isDone: (value: T) => boolean;
}

/** Reads at once, and then until the value is as wanted or the time is up. Returns the last value in both cases. */
export async function pollUntil<T>(
  clock: Clock,
  signal: AbortSignal | undefined,
  { what, everyMs, limitMs, read, isDone }: Polling<T>,
): Promise<T> {
  const until = clock.now() + limitMs;
  let value = await read();
  const endWait = beginWait(what);
  try {
    while (!isDone(value) && clock.now() < until) {
      await clock.sleep(everyMs, signal);
      value = await read();
    }
    return value;
  } finally {
    endWait();
  }
}
