/**
 * Detects exactly when a request is about to be written to a connected socket. Before that, nothing can have been sent.
 */

import type { Dispatcher } from 'undici';
import { forwardingHandler } from '../../system/forward-handler.ts';

/**
 * A dispatcher that calls `started` right before the request is written. If the library ever wants to write a request a
 * second time (it may for a pipelined connection that broke), one that isn't a GET is aborted instead.
 */
export function onRequestStartHook(dispatcher: Dispatcher, started: () => void): Dispatcher {
  return dispatcher.compose(
    (dispatch) => (options, handler) => dispatch(options, watched(handler, options.method, started)),
  );
}

function watched(
  handler: Dispatcher.DispatchHandler,
  method: string,
  started: () => void,
): Dispatcher.DispatchHandler {
  let starts = 0;
  return forwardingHandler(handler, {
    onRequestStart(controller, context: unknown) {
      starts++;
      started();
      handler.onRequestStart?.(controller, context);
      if (starts > 1 && method !== 'GET') controller.abort(new Error('connection lost'));
    },
  });
}
