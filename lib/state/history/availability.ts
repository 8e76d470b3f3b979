/**
 * days/<date>.json: daily statistics per guest, shown by `report`. There is one small file per day (UTC), so that a run
 * writes only today's. No lock is taken, so one of two simultaneous runs may lose its numbers. No decision depends on
 * them.
 */

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { createSubdirectory } from '../../util/directory.ts';
import { errnoOf, StateError } from '../../util/errors.ts';
import { DAY_MS } from '../../util/units.ts';
import { DurableJson, fileFailure, removeStaleTempFiles } from '../directory/durable.ts';
import { giveToOwner } from '../directory/owner.ts';
import { syncedCopyOf } from '../directory/routine.ts';

/** How many days are kept, today included. */
export const RETENTION_DAYS = 90;
/** How many of the newest days are read in full; for older days only each guest's availability is read. */
export const DETAILED_DAYS = 30;
const NAME = /^(\d{4}-\d{2}-\d{2})\.json$/;

export const GuestDay = z.object({
  /**
   * Runs that found the guest healthy or unhealthy. Periods in which it was stopped manually, in maintenance or not
   * observable don't count.
   */
  runs: z.number().int().min(0),
  healthy: z.number().int().min(0),
  /** Total milliseconds between such runs, and the part of that time from a first failure to the recovery. */
  seenMs: z.number().min(0),
  downMs: z.number().min(0),
  /** During an outage: the time up to which `downMs` includes it, epoch ms. */
  downUntil: z.number().optional(),
  /** The outages that only the alert about the guest's node has reported, because its cluster had no quorum. */
  outages: z.array(z.object({ since: z.number(), until: z.number(), node: z.string() })).optional(),
  /** When the last such run was, epoch ms. */
  lastAt: z.number(),
  /**
   * Latency of the slowest check in healthy runs, in milliseconds: run counts by bucket (latency.ts), and the maximum.
   */
  latency: z.record(z.string(), z.number().int().min(1)),
  maxMs: z.number().nullable(),
  /** Hourly statistics (hours.ts); absent: unknown. */
  hours: z.string().optional(),
});
export type GuestDay = z.infer<typeof GuestDay>;

const Day = z.object({
  version: z.literal(1),
  /** The date, UTC: `2026-11-30`. */
  date: z.string(),
  containers: z.record(z.string(), GuestDay),
});
export type Day = z.infer<typeof Day>;

/** The same file with fewer fields: for a large fleet this takes a tenth of the time. */
const DaySummary = Day.extend({
  containers: z.record(z.string(), GuestDay.pick({ seenMs: true, downMs: true, outages: true })),
});
export type DaySummary = z.infer<typeof DaySummary>;

/** The date of a time, `2026-11-30`, in UTC like all times that are shown. */
export function dateOf(at: number): string {
  return new Date(at).toISOString().slice(0, 10);
}

/** The first date of a period of this many days that ends with the day of `now`. */
function firstOf(days: number, now: number): string {
  return dateOf(now - (days - 1) * DAY_MS);
}

/** Only further healthy runs may be lost. */
function hasSameDowntime(before: DaySummary, after: DaySummary): boolean {
  const [a, b] = [before, after].map(({ containers }) =>
    JSON.stringify(Object.entries(containers).map(([name, { downMs, outages }]) => [name, downMs, outages])),
  );
  return a === b;
}

function fileOf<T extends DaySummary>(dir: string, date: string, schema: z.ZodType<T>): DurableJson<T> {
  return new DurableJson<T>(join(dir, 'days', `${date}.json`), {
    schema,
    version: 1,
    isRoutine: hasSameDowntime,
    ifDamaged: 'refuse',
    what: 'daily statistics file',
    advice: 'move the file away; only the statistics of that day are lost',
    indent: 0,
  });
}

/**
 * Updates the file for the day of `at` in the state directory `dir`, and removes expired days. Throws
 * StateError, in which case the file is unchanged.
 */
export function updateDay(dir: string, at: number, change: (day: Day) => void): void {
  const date = dateOf(at);
  const file = fileOf(dir, date, Day);
  const known = file.read();
  if (known === null) pruneDays(dir, at);
  const day = known ?? { version: 1, date, containers: {} };
  change(day);
  file.write(day);
}

/**
 * Removes surplus days and stale temp files, in the first run of a day. The days are counted, because a clock that is far
 * ahead would make all of them look expired.
 */
function pruneDays(dir: string, now: number): void {
  const folder = join(dir, 'days');
  try {
    createSubdirectory(folder, 0o700);
    giveToOwner(folder);
    const past = filesIn(folder).flatMap(([name, date]) => (date < dateOf(now) ? name : []));
    for (const name of past.toSorted().slice(0, 1 - RETENTION_DAYS))
      for (const path of [syncedCopyOf(join(folder, name)), join(folder, name)])
        rmSync(path, { force: true });
  } catch (error) {
    throw fileFailure(folder, `clean up ${folder}`, error);
  }
  removeStaleTempFiles(folder, now);
}

export interface ReadDays {
  /** Oldest first; days without a run are missing. */
  readonly days: readonly Day[];
  /** The days before those. */
  readonly older: readonly DaySummary[];
  /** Why some days can't be read. */
  readonly problems: readonly string[];
}

/** The stored days in the state directory `dir`, up to the day of `now`. */
export function readDays(dir: string, now: number): ReadDays {
  const [oldest, whole, newest] = [firstOf(RETENTION_DAYS, now), firstOf(DETAILED_DAYS, now), dateOf(now)];
  const days: Day[] = [];
  const older: DaySummary[] = [];
  const problems: string[] = [];
  try {
    for (const [, date] of filesIn(join(dir, 'days'))) {
      if (date < oldest || date > newest) continue;
      try {
        if (date < whole) {
          const day = fileOf(dir, date, DaySummary).read();
          if (day !== null) older.push(day);
        } else {
          const day = fileOf(dir, date, Day).read();
          if (day !== null) days.push(day);
        }
      } catch (error) {
        if (!(error instanceof StateError)) throw error;
        problems.push(error.message);
      }
    }
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT') throw fileFailure(join(dir, 'days'), `read ${join(dir, 'days')}`, error);
  }
  return { days, older, problems };
}

/** Names and dates, oldest first. */
function filesIn(folder: string): (readonly [name: string, date: string])[] {
  return readdirSync(folder)
    .toSorted()
    .flatMap((name) => {
      const date = NAME.exec(name)?.[1];
      return date === undefined ? [] : [[name, date] as const];
    });
}
