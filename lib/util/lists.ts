/** Helpers to look things up, to group them by a key, and to add them up. */

/** Looks up an untrusted name. Inherited properties such as `constructor` are not found. */
export function getOwn<T>(table: Readonly<Record<string, T>>, name: string): T | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

/** Appends an element to the key's list. */
export function addTo<K, T>(lists: Map<K, T[]>, key: K, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/**
 * Groups elements by their key, in the order given; keys are in the order in which they first come. Like `Map.groupBy`,
 * which Node 20 lacks.
 */
export function groupBy<K, T>(all: Iterable<T>, keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of all) addTo(groups, keyOf(item), item);
  return groups;
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, value) => total + value, 0);
}
