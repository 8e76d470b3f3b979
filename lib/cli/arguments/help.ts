/** Wraps help texts between words, since yargs' own wrapping cuts through them. Pure. */

import { wrapText } from '../../tell/formats/wrap.ts';

/** Two or more blanks separate the columns of yargs' unwrapped output. */
const COLUMN_SPLIT = /^(\s*\S.*?)(\s{2,})(\S.*)$/;
/** With less width than this, a description goes below its flag. */
const MIN_DESCRIPTION_WIDTH = 28;

/** The group of the flags that every command has. */
export const COMMON_FLAGS = 'Flags of all commands:';

/** Uninformative type hints that yargs appends to descriptions. */
const YARGS_TYPE_HINTS = / +\[(?:boolean|string|number|array)\](?: \[default: (?:false|\[\]|"")\])?/;

/**
 * Wraps the text at `columns` where the words allow it, keeping descriptions aligned. A command's own flags come before
 * the common ones.
 */
export function formatHelp(text: string, columns: number): string {
  const blocks = text.split('\n\n');
  const common = blocks.filter((b) => b.startsWith(COMMON_FLAGS));
  const others = blocks.filter((b) => !b.startsWith(COMMON_FLAGS));
  const examples = others.findIndex((b) => b.startsWith('Examples:'));
  others.splice(examples < 0 ? others.length : examples, 0, ...common);
  return others
    .join('\n\n')
    .split('\n')
    .flatMap((line) => wrapLine(line.replace(YARGS_TYPE_HINTS, '').trimEnd(), Math.max(columns, 20)))
    .join('\n');
}

function wrapLine(line: string, columns: number): string[] {
  if (line.length <= columns) return [line];
  const [, left = '', gap = '', right = ''] = COLUMN_SPLIT.exec(line) ?? [];
  const indent = left.length + gap.length;
  if (left === '' || left.trimStart() === left) return wrapText(line, columns, /^\s*/.exec(line)?.[0] ?? '');
  if (columns - indent >= MIN_DESCRIPTION_WIDTH && left.length < columns) {
    const [first = '', ...rest] = wrapText(right, columns, ' '.repeat(indent));
    return [left + gap + first.trimStart(), ...rest];
  }
  return [...wrapText(left.trimStart(), columns, '  '), ...wrapText(right, columns, ' '.repeat(6))];
}
