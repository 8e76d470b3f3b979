/** Which backups a retention setting keeps. The rules are those of Proxmox's source, for files and snapshots alike. */

import { DAY_MS } from '../../util/units.ts';
import { localTime, weekday } from './calendar.ts';

/** `{ 'keep-last': 3, 'keep-daily': 7 }` */
export type Retention = Readonly<Record<string, number>>;

/** The rules in the order in which they apply, each with the name of the period that contains a local time. */
const RULES: readonly (readonly [rule: string, periodOf: (time: Date) => string])[] = [
  ['keep-last', (time) => time.toISOString()],
  ['keep-hourly', (time) => time.toISOString().slice(0, 13)],
  ['keep-daily', (time) => time.toISOString().slice(0, 10)],
  ['keep-weekly', (time) => String(Math.floor(time.getTime() / DAY_MS) - weekday(time))],
  ['keep-monthly', (time) => time.toISOString().slice(0, 7)],
  ['keep-yearly', (time) => time.toISOString().slice(0, 4)],
];

/** Parses `keep-last=3,keep-daily=7`. */
export function parseRetention(text = 'keep-all=1'): Retention {
  const parts = text.split(',').map((part) => part.split('='));
  return Object.fromEntries(parts.map(([rule = '', count]) => [rule, Number(count)]));
}

export function formatRetention(retention: Retention): string {
  return Object.entries(retention)
    .map(([rule, count]) => `${rule}=${count}`)
    .join(',');
}

/** How many unprotected backups of a guest the retention keeps at most; null: all. */
export function mostKept(retention: Retention): number | null {
  const most = RULES.reduce((sum, [rule]) => sum + (retention[rule] ?? 0), 0);
  return retention['keep-all'] === 1 || most === 0 ? null : most;
}

/**
 * The backups that a prune removes, out of one guest's unprotected ones. Each rule keeps the newest backup of its
 * periods, and skips the periods in which an earlier rule has kept one.
 */
export function expired<Backup extends { readonly at: number }>(
  backups: readonly Backup[],
  retention: Retention,
  zone?: string,
): Backup[] {
  if (mostKept(retention) === null) return [];
  const entries = backups
    .toSorted((a, b) => b.at - a.at)
    .map((backup) => ({ backup, time: localTime(backup.at, zone), isKept: false, isDecided: false }));
  for (const [rule, periodOf] of RULES) {
    const count = retention[rule] ?? 0;
    if (count === 0) continue;
    const covered = new Set(entries.filter(({ isKept }) => isKept).map(({ time }) => periodOf(time)));
    const added = new Set<string>();
    for (const entry of entries) {
      const period = periodOf(entry.time);
      if (entry.isDecided || covered.has(period)) continue;
      if (!added.has(period) && added.size >= count) break;
      entry.isKept = !added.has(period);
      entry.isDecided = true;
      added.add(period);
    }
  }
  return entries.filter(({ isKept }) => !isKept).map(({ backup }) => backup);
}
