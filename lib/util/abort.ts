/** Listens to a signal that thousands of tasks listen to at once. */

const listeners = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `listener` when `signal` aborts, or now if it has. Returns a function that removes the listener. An event
 * target scans all its listeners whenever one is added or removed, so only one is registered per signal, however many
 * tasks wait.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  if (signal.aborted) {
    listener();
    return () => undefined;
  }
  let registered = listeners.get(signal);
  if (registered === undefined) {
    const waiting = new Set<() => void>();
    const callAll = (): void => {
      listeners.delete(signal);
      for (const waiter of waiting) waiter();
    };
    signal.addEventListener('abort', callAll, { once: true });
    listeners.set(signal, waiting);
    registered = waiting;
  }
  // A new function each time, so that a listener that is added twice is called twice, and removed one at a time.
  const notify = (): void => listener();
  registered.add(notify);
  const set = registered;
  return () => void set.delete(notify);
}
