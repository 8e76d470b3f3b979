/**
 * Returns a function that calls `make` the first time and then always returns the same result. It loads a module late, and only
 * once for thousands of probes.
 */
export function once<T>(make: () => T): () => T {
  let made: { readonly value: T } | undefined;
  return () => (made ??= { value: make() }).value;
}
