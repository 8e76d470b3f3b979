/**
 * Remembers what the program is waiting for, so that a terminal can show it (cli/terminal/wait-line.ts). Nothing else
 * reads it.
 */

import { redact } from './redact.ts';
import { plainText } from './text.ts';
import { formatDuration } from './units.ts';

interface Wait {
  /** The subject of the wait: `pve1 to answer`. */
  readonly what: string;
  readonly since: number;
}

/** The waits by kind, in order of display priority. */
const waits = {
  /** Something that makes others wait: a lock, a name server. */
  cause: new Set<Wait>(),
  other: new Set<Wait>(),
  /** One of many requests to Proxmox VE. */
  request: new Set<Wait>(),
  /** A guest's check, one of many. It ranks last, because a failed node would explain the wait. */
  check: new Set<Wait>(),
};
type Kind = keyof typeof waits;

/** Shorter waits are not shown. */
const SHORT_MS = 1000;
const REFRESH_MS = 200;

/** Costs less than `performance`, for which Node would load a module. */
const uptimeMs = (): number => process.uptime() * 1000;

/** Notes that the program waits for `what`, until the returned function is called. */
export function beginWait(what: string, kind: Kind = 'other'): () => void {
  const wait = { what, since: uptimeMs() };
  waits[kind].add(wait);
  return () => void waits[kind].delete(wait);
}

/** Notes that the program waits for `what`, until `work` has ended. */
export async function waitingFor<T>(what: string, work: Promise<T>, kind?: Kind): Promise<T> {
  const end = beginWait(what, kind);
  try {
    return await work;
  } finally {
    end();
  }
}

/** Names the longest wait: `waiting for pve1 to answer (3 s)`; null: there is none, or not for a second yet. */
export function waitText(): string | null {
  return longestOf(Object.values(waits));
}

/**
 * Like `waitText`, without single requests and checks. An operation keeps sending those to its failed node and its stopped
 * guest, and expects no response.
 */
export function stepWaitText(): string | null {
  return longestOf([waits.cause, waits.other]);
}

function longestOf(kinds: readonly ReadonlySet<Wait>[]): string | null {
  for (const those of kinds) {
    const [oldest] = those;
    const ms = oldest === undefined ? 0 : uptimeMs() - oldest.since;
    if (oldest !== undefined && ms >= SHORT_MS)
      return `waiting for ${plainText(redact(oldest.what))} (${formatDuration(Math.floor(ms / 1000) * 1000)})`;
  }
  return null;
}

type Show = (text: string | null) => void;
let show: Show | null = null;
/** How many parts of the program are drawing on the terminal themselves: lists, prompts. */
let drawing = 0;

/** Keeps showing the longest wait until the returned function is called. Only one caller at a time. */
export function watchWaits(by: Show): () => void {
  show = by;
  const timer = setInterval(refreshWaitLine, REFRESH_MS).unref();
  return () => {
    clearInterval(timer);
    by(null);
    show = null;
  };
}

/** Shows the wait now, for code that blocks the whole process, timers included. */
export function refreshWaitLine(): void {
  if (drawing === 0) show?.(waitText());
}

/** Reserves the terminal for the caller, until the returned function is called. */
export function reserveTerminal(): () => void {
  show?.(null);
  drawing += 1;
  return () => void (drawing -= 1);
}
