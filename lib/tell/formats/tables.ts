/** Formats text tables, with secrets redacted. */

import { redact } from '../../util/redact.ts';
import { oneLine } from '../../util/text.ts';
import { wrapLines, wrapText } from './wrap.ts';

const GAP = 2;
/** Other columns are dropped until the last one is this wide. */
const PREFERRED_TEXT_WIDTH = 32;
/** A narrower column would have one word per line, so its text goes below the row. */
const MIN_TEXT_WIDTH = 24;
const BELOW = '    ';

/**
 * Formats left-aligned columns, two spaces apart. If the table is wider than `width`, the `droppable` columns are
 * dropped in order, as far as needed. The last column is word-wrapped, or moved below its row if it does not fit.
 * A row that is still too wide is wrapped. Nothing is truncated, because operators have to type the ids.
 * `remarks`: by row, a text below it.
 */
export function table(
  header: readonly string[],
  rows: readonly (readonly string[])[],
  width = 200,
  droppable: readonly string[] = [],
  remarks: readonly string[] = [],
): string {
  const all = [header, ...rows].map((row) => header.map((_, column) => redact(oneLine(row[column] ?? ''))));
  const widths = header.map((_, column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const last = header.length - 1;
  /** The leading columns that remain without the first `count` of `droppable`, and their total width. */
  const without = (count: number): { columns: number[]; head: number } => {
    const gone = new Set(droppable.slice(0, count));
    const columns = widths.map((_, column) => column).filter((column) => !gone.has(header[column] ?? ''));
    const head = columns.filter((column) => column !== last);
    return { columns: head, head: head.reduce((sum, column) => sum + (widths[column] ?? 0) + GAP, 0) };
  };
  const choices = Array.from({ length: droppable.length + 1 }, (_, count) => without(count));
  const leaves = (room: number, { head }: { readonly head: number }): boolean =>
    head + (last === 0 ? 0 : Math.min(widths[last] ?? 0, room)) <= width;
  const beside =
    choices.find((choice) => leaves(PREFERRED_TEXT_WIDTH, choice)) ??
    choices.findLast((choice) => leaves(MIN_TEXT_WIDTH, choice));
  const bare = without(droppable.length);
  // If most texts are short, drop the optional columns to keep those texts on their rows.
  const short = rows.filter((row) => bare.head + (row[last]?.length ?? 0) <= width).length * 2 > rows.length;
  const { columns, head } =
    beside ?? (short ? bare : (choices.find((choice) => choice.head - GAP <= width) ?? bare));
  const linesOf = (row: readonly string[], index: number): string[] => {
    const start = columns.map((column) => (row[column] ?? '').padEnd(widths[column] ?? 0) + ' '.repeat(GAP));
    const tail = row[last] ?? '';
    if (head + tail.length <= width) return [start.join('') + tail];
    const broken = wrapText(tail, width, beside === undefined ? BELOW : ' '.repeat(head));
    if (beside === undefined)
      return index === 0 || tail === '' ? [start.join('')] : [start.join(''), ...broken];
    return [start.join('') + (broken[0] ?? '').trimStart(), ...broken.slice(1)];
  };
  const lines = all.flatMap((row, index) => {
    const remark = redact(oneLine(remarks[index - 1] ?? ''));
    return [...linesOf(row, index), ...(remark === '' ? [] : wrapText(remark, width, BELOW))];
  });
  return wrapLines(lines.map((line) => line.trimEnd()).join('\n'), width, true);
}
