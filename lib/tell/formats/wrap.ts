/** Word-wraps text for terminals. Secrets are redacted first, because a split secret would no longer be recognized. */

import { redact } from '../../util/redact.ts';

/** A command in backquotes is one word, so that it can be copied. An arrow stays with the next word, and CT or VM with its vmid. */
const WORDS = /(?:→ )?(?:(?:CT|VM) (?=\d))?(?:`[^`\n]*`|\S)+/g;

/** `whole`: a command longer than a line is not split; the terminal wraps it. */
function wordsOf(text: string, width: number, whole: boolean): string[] {
  return (text.match(WORDS) ?? []).flatMap((word) =>
    whole || word.length <= width ? [word] : word.split(/\s+/),
  );
}

/** Wraps text into indented lines of at most `columns`, if the words fit. Runs of spaces are collapsed. */
export function wrapText(text: string, columns: number, indent: string, whole = false): string[] {
  const lines: string[] = [];
  let line = indent;
  for (const word of wordsOf(redact(text), columns - indent.length, whole)) {
    if (line !== indent && line.length + 1 + word.length > columns) {
      lines.push(line);
      line = indent;
    }
    line += line === indent ? word : ` ${word}`;
  }
  return [...lines, line];
}

/** Like `wrapText`, with a hanging indent of two spaces. */
export function wrapHanging(text: string, columns: number, indent: string): string[] {
  const [head = '', ...tail] = wrapText(text, columns, indent);
  return [head, ...(tail.length === 0 ? [] : wrapText(tail.join(' '), columns, `${indent}  `))];
}

/**
 * Wraps each long line, indenting its continuation by four more spaces. `whole`: a command is never split, even if it
 * is longer than a line, so that it can be copied.
 */
export function wrapLines(text: string, columns: number, whole = false): string {
  return redact(text)
    .split('\n')
    .flatMap((line) => {
      if (line.length <= columns) return [line];
      // Keep the line unchanged up to the first break, to preserve its column alignment.
      const cut = breakOf(line, columns, whole);
      if (cut < 0) return [line];
      const head = line.slice(0, cut).trimEnd();
      const indent = ' '.repeat(line.length - line.trimStart().length + 4);
      return head.trim() === '' ? [line] : [head, ...wrapText(line.slice(cut), columns, indent, whole)];
    })
    .join('\n');
}

/** The index at which the first line ends: after the last word that fits. */
function breakOf(line: string, columns: number, whole: boolean): number {
  const last = [...line.matchAll(WORDS)].findLast((word) => word.index + word[0].length <= columns);
  const cut = last === undefined ? -1 : last.index + last[0].length;
  return whole || cut >= 0 ? cut : line.lastIndexOf(' ', columns);
}
