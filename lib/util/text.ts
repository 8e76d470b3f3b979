/** Helpers for messages: sanitizing untrusted text, and formatting counts, lists and ages. */

import { DAY_MS, HOUR_MS } from './units.ts';

/** Escape sequences of terminals: CSI (colours, cursor), OSC (titles, links), and the two-character ones. */
// oxlint-disable-next-line no-control-regex -- control characters are exactly what is looked for
const ESCAPES = /\u001B(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001B]*(?:\u0007|\u001B\\)?|[ -/]*[0-~])?/g;

/**
 * Reduces untrusted text (from a server, a plugin, a certificate) to one line that is safe for a terminal, a log and a
 * report: no escape sequences, no control, bidirectional or invisible characters, white space collapsed, at most `max`
 * characters.
 */
export function plainText(text: string, max = 120): string {
  // The slice limits the work of the expressions below. Nobody needs the end of a megabyte on one line.
  const clean = text
    .slice(0, max * 20)
    .replace(ESCAPES, '')
    .replace(/[\s\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ')
    .replace(/[\p{Cf}\p{Cs}\p{Co}\p{Cn}]/gu, '')
    .trim();
  const characters = Array.from(clean);
  return characters.length <= max ? clean : `${characters.slice(0, max - 1).join('')}…`;
}

/** A backtick marks a command, and an arrow advice. Chat services show `[text](url)` as a link. */
const MARKS = /[`→]|(?<=\])\(/g;
const LOOK_ALIKES: Readonly<Record<string, string>> = { '`': "'", '→': '->', '(': ' (' };

/** Plain text that a guest, a server or a backup has supplied, without the marks of advice. */
export function foreignText(text: string, max?: number): string {
  return plainText(text, max).replace(MARKS, (mark) => LOOK_ALIKES[mark] ?? '');
}

/**
 * Characters that can falsify displayed text: control, bidirectional and invisible characters (except the joiners of
 * some scripts and emoji).
 */
const UNPRINTABLE =
  // oxlint-disable-next-line no-control-regex -- control characters are what this is about
  /[\u0000-\u001f\u007f-\u009f\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]|\udb40[\udc00-\udc7f]/g;

/** True if the text contains characters that could falsify how a terminal or a reviewer sees it. */
export function hasUnprintable(text: string, allowed = ''): boolean {
  return (text.match(UNPRINTABLE) ?? []).some((character) => !allowed.includes(character));
}

/** Returns the text with such characters shown as `\u001b`, except for the allowed ones. JSON stays the same JSON. */
export function printable(text: string, allowed = ''): string {
  return text.replace(UNPRINTABLE, (found) => (allowed.includes(found) ? found : escaped(found)));
}

function escaped(characters: string): string {
  return characters.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * A value from a guest's config, as a message shows it. Whoever may edit the guest chooses it, so one that could pass for
 * ProxWarden's own words or advice is quoted.
 */
export function configText(value: string): string {
  return /[`→"();]/.test(value) || hasUnprintable(value) ? quotedText(value) : value;
}

/** A JSON string without the characters that mark advice. */
export function quotedText(value: string): string {
  return printable(JSON.stringify(value)).replace(MARKS, escaped);
}

/** Makes text printable and puts it on one line, so that it can't imitate a line of ProxWarden's output. */
export function oneLine(text: string): string {
  return printable(
    text
      .split(/[\r\n]+/)
      .map((line, index) => (index === 0 ? line.trimEnd() : line.trim()))
      .filter((line) => line !== '')
      .join(' '),
  );
}

/** Whether every JavaScript object inherits a property of that name (`constructor`), so that it is unsafe as a key. */
export function isReserved(name: string): boolean {
  return name in {};
}

/** `1 file`, `2 files`. */
export function counted(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`;
}

/** `guest` → `Guest`. */
export function capitalize(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1);
}

/** How long ago or ahead something is, in its largest unit: `3 days`, `1 hour`, `20 minutes`. `ms` is not negative. */
export function roughSpanText(ms: number): string {
  const units = [
    ['day', DAY_MS],
    ['hour', HOUR_MS],
    ['minute', 60_000],
  ] as const;
  for (const [unit, size] of units) {
    const count = Math.floor(ms / size);
    if (count >= 1) return `${count} ${unit}${count === 1 ? '' : 's'}`;
  }
  return 'less than a minute';
}

/** Joins words: `a`, `a and b`, `a, b and c`. After `most` words the rest is only counted. */
export function listed(words: readonly string[], most = 6): string {
  const shown =
    words.length > most ? [...words.slice(0, most - 1), `${words.length - most + 1} more`] : words;
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1) ?? ''}`;
}

/** Consecutive failed checks against their threshold: `1 of 3 failures`, and `45 failures` once it is exceeded. */
export function failureCount(failures: number, threshold: number): string {
  return failures > threshold
    ? counted(failures, 'failure')
    : `${failures} of ${counted(threshold, 'failure')}`;
}

/** The text as one word of a printed command, in quotes only if a shell needs them. */
export function shellWord(text: string): string {
  if (/^[\w=:,./@+%-]+$/.test(text)) return text;
  // In a message, a backtick would end the command and start another.
  return `'${text.replaceAll("'", String.raw`'\''`).replaceAll('`', String.raw`'"$(printf '\140')"'`)}'`;
}
