/** Colors words that indicate problems, on terminals only. Other escape sequences have already been removed. */

const RED =
  /\b(?:FAILS?|FAILED|unhealthy|blocked|error|ERROR STATE|requires? action|[Aa]ction required|split-brain)\b|(?<= {2})(?:offline|down)(?= {2})|(?<= {2})(?:down for|stays down)|(?<=^|\n)proxwarden:/g;
const YELLOW = /\b(?:WARN|inconclusive|unknown)\b|\bwarning:|\bREVIEW:|^Dry run:/g;

/** Whether a terminal accepts colors (https://no-color.org). */
export function supportsColor(
  { isTTY }: { readonly isTTY?: boolean },
  env: Readonly<Record<string, string | undefined>>,
): boolean {
  return isTTY === true && (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb';
}

/** Highlights problem words in red and yellow, in tables, gates and messages alike. */
export function colorize(text: string): string {
  // Leave JSON uncolored, because users copy it from the terminal.
  if (/^[{[]/.test(text)) return text;
  return text
    .replaceAll(RED, (word) => `\u001B[31m${word}\u001B[39m`)
    .replaceAll(YELLOW, (word) => `\u001B[33m${word}\u001B[39m`);
}
