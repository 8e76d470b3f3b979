/** `T` with all its properties and lists read-only, at every depth. */
export type Immutable<T> = { readonly [K in keyof T]: Immutable<T[K]> };
