/** Converts text for terminals without UTF-8: our own symbols become the nearest ASCII, all others `?`. Pure. */

const NEAREST: Readonly<Record<string, string>> = {
  '→': '->',
  '…': '...',
  '–': '-',
  '—': '-',
  '·': '-',
  '“': '"',
  '”': '"',
  '‘': "'",
  '’': "'",
  '✔': 'v',
  '✖': 'x',
  '❯': '>',
  '›': '>',
  '⚠': '!',
  '↓': '-',
  '≥': '>=',
  '≤': '<=',
};

export function toAscii(text: string): string {
  // oxlint-disable-next-line no-control-regex -- all of ASCII
  return text.replaceAll(/[^\u0000-\u007f]/gu, (character) => NEAREST[character] ?? '?');
}

/** Whether the locale is UTF-8. An unset locale counts as UTF-8, which most terminals support. */
export function isUtf8(env: Readonly<Record<string, string | undefined>>): boolean {
  // The first variable that is set and not empty counts, as for every program (POSIX).
  const locale = [env['LC_ALL'], env['LC_CTYPE'], env['LANG']].find(
    (value) => value !== undefined && value !== '',
  );
  return locale === undefined || /utf-?8/i.test(locale);
}
