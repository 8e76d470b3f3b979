/** Reads the entries of protected guests. `guests:` and `containers:` mean the same, and a file may have both. */

import { formatPath, type YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import { isJsonMap, type Json, type JsonMap } from '../read/yaml.ts';
import type { GuestInput } from '../schema/guest.ts';

const GUEST_KEYS = ['containers', 'guests'] as const;

/** All entries as written, including those that the schema rejects. A name that is under both keys appears twice. */
export function rawGuestEntries(
  data: JsonMap | undefined,
): { readonly name: string; readonly entry: Json; readonly path: YamlPath }[] {
  return GUEST_KEYS.flatMap((key) => {
    const entries = data?.[key];
    return Object.entries(isJsonMap(entries) ? entries : {}).map(([name, entry]) => ({
      name,
      entry,
      path: [key, name],
    }));
  });
}

/** The entries that the schema accepts, by name. */
export function validGuestEntries({
  input,
}: Pick<ParsedFile, 'input'>): Readonly<Record<string, GuestInput>> {
  return { ...input.containers, ...input.guests };
}

/** Where the entry of that name is, in the file that has it. */
export function entryPath({ input }: Pick<ParsedFile, 'input'>, name: string): readonly [string, string] {
  return [GUEST_KEYS.findLast((key) => Object.hasOwn(input[key] ?? {}, name)) ?? GUEST_KEYS[0], name];
}

/** Returns a predicate for whether a problem's path is inside the entry of that name. */
export function entryPathMatcher(name: string): (path: string) => boolean {
  const entries = GUEST_KEYS.map((key) => formatPath([key, name]));
  return (path) =>
    entries.some((entry) => path.startsWith(entry) && ['', '.', '['].includes(path.charAt(entry.length)));
}
