/** Replaces a call. It gets the original call, its arguments and its `this`, and returns the result for the caller. */
type Instead = (call: () => unknown, args: readonly unknown[], self: unknown) => unknown;

/** Wraps `instead` around one of Node's functions, for all later calls. */
export function around(object: object, name: string, instead: Instead): void {
  const original: unknown = Reflect.get(object, name);
  if (typeof original !== 'function') throw new Error(`Node no longer provides ${name}`);
  Reflect.set(object, name, function watched(this: unknown, ...args: unknown[]) {
    return instead(() => Reflect.apply(original, this, args), args, this);
  });
}
