import type { Dispatcher } from 'undici';

/** A handler that forwards all events of a request, except those that `overrides` handles. */
export function forwardingHandler(
  handler: Dispatcher.DispatchHandler,
  overrides: Dispatcher.DispatchHandler,
): Dispatcher.DispatchHandler {
  return {
    onRequestStart: (...args) => handler.onRequestStart?.(...args),
    onRequestUpgrade: (...args) => handler.onRequestUpgrade?.(...args),
    onResponseStart: (...args) => handler.onResponseStart?.(...args),
    onResponseData: (...args) => handler.onResponseData?.(...args),
    onResponseEnd: (...args) => handler.onResponseEnd?.(...args),
    onResponseError: (...args) => handler.onResponseError?.(...args),
    ...overrides,
  };
}
