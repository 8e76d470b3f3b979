/** A read-only value of the product that a test is still building. */
export type Draft<T> = { -readonly [K in keyof T]: Draft<T[K]> };
