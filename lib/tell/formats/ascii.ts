/** Writes text for terminals that don't know UTF-8: our own characters become the nearest ASCII, and other people's `?`. Pure. */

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

/** Whether the locale says UTF-8. If it isn't set, the answer is yes, since most terminals know UTF-8. */
export function isUtf8(env: Readonly<Record<string, string | undefined>>): boolean {
  // The first variable that is set and not empty counts, as for every program (POSIX).
  const locale = [env['LC_ALL'], env['LC_CTYPE'], env['LANG']].find(
    (value) => value !== undefined && value !== '',
  );
  return locale === undefined || /utf-?8/i.test(locale);
}
