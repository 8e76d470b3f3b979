/** The problems of an inventory, collected from every file and printed together. */

import { InputError } from '../util/errors.ts';
import { printable } from '../util/text.ts';

export interface InventoryProblem {
  /** The file (or directory), as seen from the user's working directory. */
  readonly file: string;
  /** 1-based; 0 when the problem has no position inside the file. */
  readonly line: number;
  readonly col: number;
  /** `containers.dns.checks[0].tcp`; empty: the file as a whole. */
  readonly path: string;
  /** A description of the problem. Never contains a secret's value. */
  readonly message: string;
  /** The correction. */
  readonly fix: string;
}

/** Problems beyond this limit are only counted. */
const MAX_LINES = 500;

/** The inventory can't be used. Carries all problems of all files; the message lists them one per line. Exit 2. */
export class InventoryError extends InputError {
  readonly problems: readonly InventoryProblem[];
  constructor(problems: readonly InventoryProblem[]) {
    const sorted = problems.toSorted(
      (a, b) =>
        compareText(a.file, b.file) || a.line - b.line || a.col - b.col || compareText(a.path, b.path),
    );
    const lines = sorted.slice(0, MAX_LINES).map(formatProblem);
    if (sorted.length > MAX_LINES) lines.push(`… and ${sorted.length - MAX_LINES} more problems`);
    super(lines.join('\n'));
    this.problems = sorted;
  }
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** `file:line:col: path: what is wrong → what would be right`, on one line. */
export function formatProblem({ file, line, col, path, message, fix }: InventoryProblem): string {
  const place = line === 0 ? file : `${file}:${line}:${col}`;
  const wrong = [place, path, message].filter((part) => part !== '').join(': ');
  return printable(fix === '' ? wrong : `${wrong} → ${fix}`);
}

/** A value in quotes for a message, cut when long. */
export function quoteValue(text: string): string {
  return `"${printable(text.length > 60 ? `${text.slice(0, 57)}…` : text)}"`;
}

export type YamlPath = readonly (string | number)[];

/** Formats a path: `containers.dns.checks[0].tcp`. Keys that are not plain words are quoted. */
export function formatPath(path: YamlPath): string {
  return path
    .map((part, index) => {
      if (typeof part === 'number') return `[${part}]`;
      if (!/^[\w/-]{1,80}$/.test(part)) return `[${quoteValue(part)}]`;
      return index === 0 ? part : `.${part}`;
    })
    .join('');
}

/** The candidate that `word` was probably meant to be, or undefined. Case, `-` and `_` don't matter. */
export function closestMatch(word: string, candidates: readonly string[]): string | undefined {
  const normalize = (text: string): string => text.toLowerCase().replaceAll(/[-_]/g, '');
  const wanted = normalize(word.slice(0, 64));
  const ranked = candidates
    .map((candidate) => ({ candidate, distance: editDistance(wanted, normalize(candidate)) }))
    .toSorted((a, b) => a.distance - b.distance);
  const best = ranked[0];
  if (best === undefined) return undefined;
  return best.distance <= Math.max(1, Math.floor(wanted.length / 3)) ? best.candidate : undefined;
}

/** Counts insertions, deletions, replacements and swaps of neighbours. */
function editDistance(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const replaced = (last[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      let best = Math.min(replaced, (last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1);
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) {
        best = Math.min(best, (beforeLast[j - 2] ?? 0) + 1);
      }
      row.push(best);
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? 0;
}
