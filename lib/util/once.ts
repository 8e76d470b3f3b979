/** Returns a function that calls `make` the first time and then always returns the same result. */
export function once<T>(make: () => T): () => T {
  let made: { readonly value: T } | undefined;
  return () => (made ??= { value: make() }).value;
}

/** Like `once`, for each distinct key of the arguments. Keys are compared as JSON. */
export function onceFor<Args extends unknown[], T>(
  make: (...args: Args) => T,
  keyOf: NoInfer<(...args: Args) => readonly unknown[]>,
): (...args: Args) => T {
  const made = new Map<string, () => T>();
  return (...args) => {
    const key = JSON.stringify(keyOf(...args));
    const result = made.get(key) ?? once(() => make(...args));
    made.set(key, result);
    return result();
  };
}
