/** Collects the `keepApart` groups from all files, and validates the guest names in them. */

import type { ParsedFile } from '../read/parsed-file.ts';
import { rawGuestEntries } from './entries.ts';
import type { ResolveContext } from './named-files.ts';
import { sourceLocation } from './problem-collector.ts';

/** Guest names by group. Reports groups that two files define, and unknown guest names. */
export function resolveKeepApart(
  parts: readonly ParsedFile[],
  context: ResolveContext,
): Record<string, string[]> {
  const known = parts.flatMap(({ data }) => rawGuestEntries(data).map(({ name }) => name));
  const groups: Record<string, string[]> = {};
  const definedIn = new Map<string, ParsedFile>();
  for (const part of parts)
    for (const [group, names] of Object.entries(part.input.keepApart ?? {})) {
      const path = ['keepApart', group];
      const other = definedIn.get(group);
      if (other !== undefined) {
        context.report.add(
          part,
          path,
          `is already defined in ${sourceLocation(other, path)}`,
          'define each group once',
          true,
        );
        continue;
      }
      definedIn.set(group, part);
      groups[group] = [...new Set(names)];
      for (const [index, name] of names.entries()) {
        if (known.includes(name) || context.incomplete) continue;
        const suggestion = context.report.suggest(name, known);
        context.report.add(
          part,
          [...path, index],
          `the inventory has no guest named ${name}`,
          suggestion === undefined
            ? 'use the name of a guest in the inventory'
            : `did you mean ${suggestion}?`,
        );
      }
    }
  return groups;
}
