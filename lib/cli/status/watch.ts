/** `status --watch`: redraws the screen until q or Ctrl-C, then restores the terminal. */

import { emitKeypressEvents, type Key } from 'node:readline';
import { isUtf8, toAscii } from '../../tell/formats/ascii.ts';
import { wrapLines } from '../../tell/formats/wrap.ts';
import { statusScreen, type Status, type StatusScreen } from '../../tell/views/status-text.ts';
import { textOf } from '../../util/advice.ts';
import { ProxwardenError } from '../../util/errors.ts';
import { redact } from '../../util/redact.ts';
import { printable } from '../../util/text.ts';
import { reserveTerminal } from '../../util/waits.ts';
import type { Invocation } from '../command.ts';
import { colorize, supportsColor } from '../terminal/color.ts';
import { toCommandFailure } from '../terminal/print.ts';

const REFRESH_MS = 1000;
/** Reading takes at most this share of the time, so a large fleet is read less often. */
const MAX_READ_TIME_SHARE = 0.2;

/** Switches to the alternate screen, hides the cursor and disables line wrapping. */
const ENTER_ALT_SCREEN = '\u001B[?1049h\u001B[?25l\u001B[?7l';
const LEAVE_ALT_SCREEN = '\u001B[?7h\u001B[?25h\u001B[?1049l';
const [HOME, CLEAR_LINE] = ['\u001B[H', '\u001B[K'];

/** Shows the result of `read` repeatedly until the user quits. If `read` fails, shows the error and retries. */
export async function watchStatus(
  read: () => Promise<Status>,
  { io, runtime, signal }: Invocation,
): Promise<void> {
  const { stdin, stdout } = process;
  const quit = new AbortController();
  let seen: Status | ProxwardenError | null = null;
  let top = 0;

  function draw(): void {
    if (seen === null) return;
    // A terminal that doesn't know its size reports 0.
    const size = { columns: stdout.columns || 80, rows: stdout.rows || 24 };
    const screen =
      seen instanceof ProxwardenError
        ? failureScreen(seen, size)
        : statusScreen(seen, size, io.verbose !== true);
    const { lines, first } = layoutFrame(screen, { ...size, top });
    top = first;
    const clean = lines.map((line) => printable(redact(line)));
    const encodable = isUtf8(runtime.env) ? clean : clean.map(toAscii);
    const cut = encodable.map((line) => line.slice(0, size.columns));
    const shown = supportsColor(stdout, runtime.env) ? cut.map(colorize) : cut;
    // Each line is cleared before it is written: after a full line the cursor still stands on its last character.
    stdout.write(HOME + shown.map((line) => CLEAR_LINE + line).join('\n'));
  }

  function onKeypress(_: string | undefined, { name, ctrl = false, sequence }: Key): void {
    if (name === 'q' || name === 'escape' || (ctrl && name === 'c')) return quit.abort();
    const page = Math.max((stdout.rows || 24) - 5, 1);
    if (name === 'up' || name === 'k') top -= 1;
    else if (name === 'down' || name === 'j') top += 1;
    else if (name === 'pageup' || name === 'b') top -= page;
    else if (name === 'pagedown' || name === 'space') top += page;
    else if (name === 'home' || sequence === 'g') top = 0;
    else if (name === 'end' || sequence === 'G') top = Infinity;
    else return;
    draw();
  }

  const releaseTerminal = reserveTerminal();
  const leave = (): void => void stdout.write(LEAVE_ALT_SCREEN);
  process.once('exit', leave);
  emitKeypressEvents(stdin);
  stdin.setRawMode(true);
  stdin.on('keypress', onKeypress).resume();
  stdout.on('resize', draw).write(ENTER_ALT_SCREEN);
  const stopped = AbortSignal.any([signal, quit.signal]);
  try {
    while (!stopped.aborted) {
      const startedAt = performance.now();
      try {
        seen = await read();
      } catch (error) {
        // The inventory may be being edited, or a directory may be briefly unavailable.
        if (!(error instanceof ProxwardenError)) throw error;
        seen = error;
      }
      draw();
      const ms = Math.max(REFRESH_MS, (performance.now() - startedAt) / MAX_READ_TIME_SHARE);
      await runtime.clock.sleep(ms, stopped).catch(() => undefined);
    }
  } finally {
    stdout.off('resize', draw);
    stdin.off('keypress', onKeypress).pause();
    stdin.setRawMode(false);
    process.off('exit', leave);
    leave();
    releaseTerminal();
  }
}

function failureScreen(error: ProxwardenError, { columns }: { readonly columns: number }): StatusScreen {
  const { message, hint } = toCommandFailure(error);
  const text = `proxwarden: ${message}${hint === undefined ? '' : `\n  → ${textOf(hint)}`}`;
  return { head: ['status unavailable'], body: wrapLines(text, columns).split('\n') };
}

/** The lines that fit on the screen: the head, the body from line `top` on, and the key help. Pure. */
export function layoutFrame(
  { head, body }: StatusScreen,
  { rows, top }: { readonly rows: number; readonly top: number },
): { readonly lines: readonly string[]; readonly first: number } {
  const bodyHeight = Math.max(rows - head.length - 2, 1);
  const first = Math.max(Math.min(top, body.length - bodyHeight), 0);
  const seen = body.slice(first, first + bodyHeight);
  const keys =
    body.length > bodyHeight
      ? `q: quit  up, down: scroll  (lines ${first + 1} to ${first + seen.length} of ${body.length})`
      : 'q: quit';
  const lines = [...head, '', ...seen].slice(0, rows - 1);
  const padding = Array.from({ length: rows - 1 - lines.length }, () => '');
  return { lines: [...lines, ...padding, keys], first };
}
