/** Breaks lines between words, for terminals. Secrets are masked before: a broken one would not be recognised afterwards. */
import { redact } from '../../util/redact.ts';

/** A command in backquotes is one word, so that people can copy it, and an arrow stays with the word behind it. */
const WORDS = /(?:→ )?(?:`[^`\n]*`|\S)+/g;

/** `whole`: a command that is longer than a line stays in one piece, and the terminal breaks it. */
function wordsOf(text: string, width: number, whole: boolean): string[] {
  return (text.match(WORDS) ?? []).flatMap((word) =>
    whole || word.length <= width ? [word] : word.split(/\s+/),
  );
}

/** Fills lines of at most `columns`, if the words allow it, each indented; several blanks become one. */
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

/** The same, with all lines but the first indented by two more. */
export function wrapHanging(text: string, columns: number, indent: string): string[] {
  const [head = '', ...tail] = wrapText(text, columns, indent);
  return [head, ...(tail.length === 0 ? [] : wrapText(tail.join(' '), columns, `${indent}  `))];
}

/**
 * Breaks each long line into further ones, indented by four more than itself. `whole`: a command stays in one piece, even if it
 * is longer than a line, so that people can copy it.
 */
export function wrapLines(text: string, columns: number, whole = false): string {
  return redact(text)
    .split('\n')
    .flatMap((line) => {
      if (line.length <= columns) return [line];
      // Up to the first break the line stays as it is, with its columns of blanks.
      const cut = breakOf(line, columns, whole);
      if (cut < 0) return [line];
      const head = line.slice(0, cut).trimEnd();
      const indent = ' '.repeat(line.length - line.trimStart().length + 4);
      return head.trim() === '' ? [line] : [head, ...wrapText(line.slice(cut), columns, indent, whole)];
    })
    .join('\n');
}

/** The end of the first line: behind the last word that has room. */
function breakOf(line: string, columns: number, whole: boolean): number {
  const last = [...line.matchAll(WORDS)].findLast((word) => word.index + word[0].length <= columns);
  const cut = last === undefined ? -1 : last.index + last[0].length;
  return whole || cut >= 0 ? cut : line.lastIndexOf(' ', columns);
}
