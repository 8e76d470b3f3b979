/** Converts what a program wrote to a terminal into HTML. It knows only the sequences that the list of steps uses. */

const COLORS: Readonly<Record<string, string>> = { 31: '#f47067', 32: '#57ab5a', 33: '#c69026' };

// oxlint-disable-next-line no-control-regex
const SEQUENCE = /\u001b\[([0-9;?]*)([A-Za-z])|\r*\n|\r|[^\u001b\r\n]+/g;

/** The lines that remain on the screen. A redraw always replaces a whole line. */
export function terminalHtml(raw: string): string {
  const lines = [''];
  let row = 0;
  let color: string | undefined;
  for (const [text, argument = '', command] of raw.matchAll(SEQUENCE)) {
    if (text.endsWith('\n')) lines[(row += 1)] ??= '';
    else if (command === 'A') row -= Number(argument);
    else if (command === 'K' || text === '\r') lines[row] = '';
    else if (command === 'm') color = COLORS[argument];
    else if (command === undefined) {
      const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
      lines[row] += color === undefined ? escaped : `<span style="color: ${color}">${escaped}</span>`;
    }
  }
  return lines.join('\n').trimEnd();
}
