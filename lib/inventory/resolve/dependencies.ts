/**
 * Validates `needs:`: each name must exist, and there must be no cycle, since no guest in a cycle could start first.
 */

import type { ParsedFile } from '../read/parsed-file.ts';
import { validGuestEntries, entryPath, rawGuestEntries } from './entries.ts';
import type { ResolveContext } from './named-files.ts';

interface Dependent {
  readonly part: ParsedFile;
  readonly needs: readonly string[];
}

/** Reports every unknown guest name, and every cycle once. */
export function checkDependencies(parts: readonly ParsedFile[], context: ResolveContext): void {
  const known = parts.flatMap(({ data }) => rawGuestEntries(data).map(({ name }) => name));
  const names = new Set(known);
  const all = new Map<string, Dependent>();
  for (const part of parts)
    for (const [name, { needs = [] }] of Object.entries(validGuestEntries(part)))
      if (!all.has(name)) all.set(name, { part, needs });
  for (const [name, { part, needs }] of all)
    for (const [index, other] of needs.entries()) {
      if (names.has(other) || context.incomplete) continue;
      const suggestion = context.report.suggest(other, known);
      context.report.add(
        part,
        [...entryPath(part, name), 'needs', index],
        `the inventory has no guest named ${other}`,
        suggestion === undefined ? 'use the name of a guest in the inventory' : `did you mean ${suggestion}?`,
      );
    }
  const seen = new Set<string>();
  for (const name of all.keys())
    for (const { part, needs, index, circle } of cyclesFrom(name, all, seen)) {
      const [other] = circle;
      context.report.add(
        part,
        [...entryPath(part, circle.at(-1) ?? name), 'needs', index],
        circle.length === 1
          ? 'refers to the guest itself'
          : `is a circular dependency (${[...circle, other].join(' needs ')})`,
        circle.length === 1 ? `remove ${needs[index] ?? ''}` : 'remove one of these dependencies',
      );
    }
}

interface Cycle extends Dependent {
  /** The index of the last guest's `needs` entry that leads back to the first. */
  readonly index: number;
  readonly circle: readonly string[];
}

/** Follows the needs of `start` transitively. Guests in `seen` have already been visited. */
function* cyclesFrom(
  start: string,
  all: ReadonlyMap<string, Dependent>,
  seen: Set<string>,
): Generator<Cycle> {
  const stack = [{ name: start, next: 0 }];
  const onStack = new Set([start]);
  for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
    const dependent = seen.has(frame.name) ? undefined : all.get(frame.name);
    const other = dependent?.needs[frame.next];
    if (dependent === undefined || other === undefined) {
      seen.add(frame.name);
      onStack.delete(frame.name);
      stack.pop();
      continue;
    }
    frame.next += 1;
    if (onStack.has(other)) {
      const names = stack.map(({ name }) => name);
      yield { ...dependent, index: frame.next - 1, circle: names.slice(names.indexOf(other)) };
    } else {
      onStack.add(other);
      stack.push({ name: other, next: 0 });
    }
  }
}
