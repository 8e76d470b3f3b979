/**
 * Delays the message that a service answers again, since the end of its failover says so, too. It is only sent by itself if
 * that end takes long.
 */
import type { Clock } from '../../util/clock.ts';
import type { Notice } from './notices.ts';

/** By then a small copy is backed up. */
const DELAY_MS = 60_000;

const OVER = new Error('it has ended');

export interface DelayedNotices {
  /** Sends the notice after a while, unless that operation is over by then. */
  hold(operation: string, notice: Notice): void;
  cancel(operation: string): void;
  close(): void;
}

export function createDelayedNotices(clock: Clock, send: (notice: Notice) => void): DelayedNotices {
  const held = new Map<string, AbortController>();
  const cancel = (operation: string): void => {
    held.get(operation)?.abort(OVER);
    held.delete(operation);
  };
  return {
    hold(operation, notice) {
      const ended = new AbortController();
      held.set(operation, ended);
      void clock.sleep(DELAY_MS, ended.signal).then(
        () => send(notice),
        () => undefined,
      );
    },
    cancel,
    close() {
      for (const operation of held.keys()) cancel(operation);
    },
  };
}
