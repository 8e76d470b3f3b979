/** Prints what `doctor` and `audit` could not check. Both functions return no block when everything was checked. */
import type { NotVerified } from '../decide/not-verified.ts';
import { escapeMarkdown, list } from '../../../tell/formats/markdown.ts';
import { wrapHanging } from '../../../tell/formats/wrap.ts';

export function notVerifiedText(entries: readonly NotVerified[], columns: number): string[] {
  if (entries.length === 0) return [];
  const lines = entries.flatMap(({ container, text }) => wrapHanging(`${container}: ${text}`, columns, '  '));
  return [['Not verified', ...lines].join('\n')];
}

export function notVerifiedMarkdown(entries: readonly NotVerified[]): string[] {
  if (entries.length === 0) return [];
  return [
    '### Not verified',
    list(entries.map(({ container, text }) => escapeMarkdown(`${container}: ${text}`))),
  ];
}
