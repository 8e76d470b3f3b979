/**
 * Spaces out the messages of a fault that keeps returning, such as a loose cable. ntfy.sh accepts 250 messages a day, and
 * the next failure needs one too. News is never held back. Pure.
 */

import * as z from 'zod';
import { getOwn } from '../../../util/lists.ts';
import { DAY_MS, MINUTE_MS } from '../../../util/units.ts';
import type { Notice } from '../facts/notices.ts';

/** A title that was sent this often within a day is no news. */
const USUAL = 8;
/** The outbox of the cluster and those of two nodes without quorum then send 144 messages a day. */
const SPACING_MS = 30 * MINUTE_MS;
const MAX_TITLES = 400;

/** By `TARGET: TITLE`, in the order of their last use: the latest times at which it was sent. */
export const SentTitles = z.record(z.string(), z.array(z.number()));
type SentTitles = z.infer<typeof SentTitles>;

interface Entry {
  readonly target: string;
  readonly notice: Pick<Notice, 'title'>;
  readonly attempts: number;
}

const keyOf = ({ target, notice }: Entry): string => `${target}: ${notice.title}`;

function timesOf(sent: SentTitles, key: string, now: number): number[] {
  return (getOwn(sent, key) ?? []).filter((at) => Math.abs(now - at) < DAY_MS);
}

/** Whether one target's message of these entries must wait. */
export function isRationed(sent: SentTitles, entries: readonly Entry[], now: number): boolean {
  const isRecent = ([key, times]: [string, number[]]): boolean =>
    key.startsWith(`${entries[0]?.target}: `) && times.some((at) => Math.abs(now - at) < SPACING_MS);
  return (
    entries.every((entry) => entry.attempts === 0 && timesOf(sent, keyOf(entry), now).length >= USUAL) &&
    Object.entries(sent).some(isRecent)
  );
}

/** A retry is not counted again. */
export function withSent(sent: SentTitles, entries: readonly Entry[], now: number): SentTitles {
  const used = new Set(entries.filter(({ attempts }) => attempts === 0).map(keyOf));
  const rows = [...Object.keys(sent).filter((key) => !used.has(key)), ...used].flatMap((key) => {
    const times = [...timesOf(sent, key, now), ...(used.has(key) ? [now] : [])].slice(-USUAL);
    return times.length === 0 ? [] : [[key, times] as const];
  });
  return Object.fromEntries(rows.slice(-MAX_TITLES));
}
