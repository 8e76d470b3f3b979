/**
 * A machine-readable line in a guest's notes: `proxwarden-lineage: container=dns cluster=home …`. Values are
 * URI-encoded, so they contain no spaces.
 */

import { hasUnprintable, isReserved, shellWord } from '../../util/text.ts';

/** Writes such a line. Values that are undefined are left out. */
export function formatNotesLine(
  prefix: string,
  values: readonly (readonly [name: string, value: string | number | undefined])[],
): string {
  const given = values.flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(String(value))}`],
  );
  return `${prefix} ${given.join(' ')}`;
}

export function hasPrefix(text: string, prefix: string): boolean {
  return text.trimStart().startsWith(prefix);
}

/** The values of the one line with this prefix; null: there is none, it is not well-formed, or there are two. */
export function parseNotesLine(description: string, prefix: string): Map<string, string> | null {
  const [text, second] = description.split(/\r?\n/).filter((line) => hasPrefix(line, prefix));
  if (text === undefined || second !== undefined) return null;
  const values = new Map<string, string>();
  for (const pair of text.trim().slice(prefix.length).trim().split(/\s+/)) {
    const equals = pair.indexOf('=');
    if (equals < 1) return null;
    const [name, value] = [pair.slice(0, equals), decode(pair.slice(equals + 1))];
    if (value === null || !isValid(name, value) || values.has(name)) return null;
    values.set(name, value);
  }
  return values;
}

/** Returns the description with `line`, which replaces the one with this prefix. */
export function replaceNotesLine(description: string, prefix: string, line: string): string {
  return description
    .split(/\r?\n/)
    .map((text) => (hasPrefix(text, prefix) ? line : text))
    .join('\n');
}

/** A volid, a task ID and network interfaces. These may contain punctuation, so a command must quote them. */
const FREE_FORM = /^(source|tested|net\d+)$/;

/** Whoever may edit a guest's notes can forge a line, and its names appear in commands that root is advised to run. */
function isValid(name: string, value: string): boolean {
  if (hasUnprintable(value) || isReserved(value) || /^-|`/.test(value)) return false;
  return FREE_FORM.test(name) || value === '' || shellWord(value) === value;
}

function decode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
