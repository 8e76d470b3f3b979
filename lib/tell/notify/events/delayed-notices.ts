/**
 * Delays the notice that a service is up again, because the end of its failover reports that too. The notice is sent
 * separately only if the failover takes long to finish.
 */

import type { Clock } from '../../../util/clock.ts';
import { messageOf } from '../../../util/errors.ts';
import { UP_DELAY_MS, type Notice } from '../facts/notices.ts';

const OVER = new Error('the operation has ended');

export interface DelayedNotices {
  /** Sends the notice after the delay, unless the operation has ended by then. It waits longer while `isUp` is false. */
  hold(operation: string, notice: Notice, isUp: () => boolean): void;
  cancel(operation: string): void;
  close(): void;
}

export function createDelayedNotices(
  clock: Clock,
  send: (notice: Notice) => void,
  warn: (text: string) => void,
): DelayedNotices {
  const held = new Map<string, AbortController>();
  const cancel = (operation: string): void => {
    held.get(operation)?.abort(OVER);
    held.delete(operation);
  };
  const waitUntil = async (isUp: () => boolean, signal: AbortSignal): Promise<void> => {
    for (;;) {
      await clock.sleep(UP_DELAY_MS, signal);
      try {
        if (isUp()) return;
      } catch (error) {
        warn(messageOf(error));
      }
    }
  };
  return {
    hold(operation, notice, isUp) {
      const ended = new AbortController();
      held.set(operation, ended);
      void waitUntil(isUp, ended.signal).then(
        () => send(notice),
        // The operation has ended.
        () => undefined,
      );
    },
    cancel,
    close() {
      for (const operation of held.keys()) cancel(operation);
    },
  };
}
