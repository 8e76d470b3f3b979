/**
 * The key for data that logic needs in an object that is also printed or stored, such as a gate. JSON has no symbol
 * keys, so this data never becomes part of `--json` output or of a file. It survives a spread, but not a round trip
 * through a file.
 */
export const INTERNAL: unique symbol = Symbol('internal');
