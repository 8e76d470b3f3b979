/** Keeps connections few: a handshake costs both sides more than most answers do. */
import type { Dispatcher } from 'undici';
import { forwardingHandler } from './forward-handler.ts';

/** So many requests are sent at once. */
const MAX_CONCURRENT = 2;
/** Each further one first waits this long for one of them to end. Some take seconds: those about a node that hangs. */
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
            // undici makes the connection free one turn later, and we come right after that.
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
