/** Limits the number of connections: a handshake costs both sides more than most responses do. */

import type { Dispatcher } from 'undici';
import { forwardingHandler } from './forward-handler.ts';

const MAX_CONCURRENT = 2;
/** A further request waits up to this long for a free slot. Requests about a hung node can take seconds. */
const MAX_QUEUE_MS = 100;

/** A dispatcher that sends at most two requests at once as long as they are answered quickly. */
export function limitConnections(dispatcher: Dispatcher, maxQueueMs = MAX_QUEUE_MS): Dispatcher {
  const waiting = new Set<() => void>();
  let sent = 0;
  const ended = (): void => {
    sent -= 1;
    const [next] = waiting;
    if (sent < MAX_CONCURRENT) next?.();
  };
  return dispatcher.compose((dispatch) => (options, handler) => {
    const send = (): boolean => {
      clearTimeout(timer);
      waiting.delete(send);
      sent += 1;
      return dispatch(
        options,
        forwardingHandler(handler, {
          onResponseEnd(...args) {
            // undici frees the connection one event loop turn later; run right after that.
            queueMicrotask(() => setImmediate(ended));
            handler.onResponseEnd?.(...args);
          },
          onResponseError(...args) {
            setImmediate(ended);
            handler.onResponseError?.(...args);
          },
        }),
      );
    };
    const timer = sent < MAX_CONCURRENT ? undefined : setTimeout(send, maxQueueMs);
    if (timer === undefined) return send();
    waiting.add(send);
    return true;
  });
}
