/** Prints what `doctor` and `audit` could not check. Both functions return no block when everything was checked. */

import { escapeMarkdown, list } from '../../../tell/formats/markdown.ts';
import { wrapHanging } from '../../../tell/formats/wrap.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import type { NotVerified } from '../decide/not-verified.ts';

export function notVerifiedText(entries: readonly NotVerified[], columns: number): string[] {
  if (entries.length === 0) return [];
  const lines = linesOf(entries).flatMap((line) => wrapHanging(line, columns, '  '));
  return [['Not verified', ...lines].join('\n')];
}

export function notVerifiedMarkdown(entries: readonly NotVerified[]): string[] {
  if (entries.length === 0) return [];
  return ['### Not verified', list(linesOf(entries).map(escapeMarkdown))];
}

/** Guests with the same text share a line. */
function linesOf(entries: readonly NotVerified[]): string[] {
  return [...groupBy(entries, ({ text }) => text)].map(
    ([text, all]) => `${listed(all.map(({ container }) => container))}: ${text}`,
  );
}
