/** Shows on the last line of a terminal what the program waits for, and removes that line again. */

import { watchWaits } from '../../util/waits.ts';

const CLEAR = '\r\u001B[K';

interface Terminal {
  write(text: string): unknown;
  readonly columns?: number;
}

export interface WaitLine {
  /** Call this before writing anything else. The line is redrawn automatically. */
  clear(): void;
  end(): void;
}

export function openWaitLine(terminal: Terminal): WaitLine {
  let shown: string | null = null;
  const show = (text: string | null): void => {
    if (text === shown) return;
    // A line that wraps could not be removed again.
    terminal.write(`${CLEAR}${text?.slice(0, (terminal.columns ?? 80) - 1) ?? ''}`);
    shown = text;
  };
  return { clear: () => show(null), end: watchWaits(show) };
}
