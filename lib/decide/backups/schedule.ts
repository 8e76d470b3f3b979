/**
 * Reads a calendar event of Proxmox VE, `[WEEKDAYS] [[YEARS-]MONTHS-DAYS] [[HOURS:]MINUTES[:SECONDS]] [UTC]`, and
 * calculates the time between its runs. Pure.
 */

import { MINUTE_MS } from '../../util/units.ts';

const DAY_MINUTES = 1440;
const DAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday'];
const SHORTHANDS: ReadonlyMap<string, string> = new Map([
  ['minutely', '*:*'],
  ['hourly', '*:0'],
  ['daily', '0:0'],
  ['weekly', 'mon'],
  ['monthly', '*-1'],
  ['quarterly', '1,4,7,10-1'],
  ['semiannually', '1,7-1'],
  ['semi-annually', '1,7-1'],
  ['yearly', '1-1'],
  ['annually', '1-1'],
]);
/** Dates and weekdays repeat after 28 years. Two such cycles contain every gap. */
const YEARS = { first: 2028, last: 2083 } as const;

interface CalendarEvent {
  /** 0 is Monday. */
  readonly weekdays: readonly number[];
  /** Null: every date. */
  readonly date: Readonly<Record<'years' | 'months' | 'days', readonly number[]>> | null;
  /** Minutes since midnight, in order. Proxmox VE's scheduler ignores seconds. */
  readonly minutes: readonly number[];
  readonly isUtc: boolean;
}

/** The longest time between two runs, milliseconds; null: the event is invalid, never occurs, or ends in some year. */
export function longestScheduleGap(schedule: string): number | null {
  const event = parseEvent(schedule);
  if (event === null) return null;
  const { minutes, date, weekdays } = event;
  if (date !== null && !date.years.some((year) => year > YEARS.last)) return null;
  const days = date === null ? [...weekdays, ...weekdays.map((day) => day + 7)] : runDays(date, weekdays);
  if (days.length < 2) return null;
  const overnight = longestStep(days) * DAY_MINUTES - Math.max(...minutes) + Math.min(...minutes);
  return Math.max(overnight, longestStep(minutes)) * MINUTE_MS;
}

/** The weekly runs, as sorted minutes since Monday 00:00 local time; null: the event is invalid, or weeks differ. */
export function runsOfWeek(schedule: string): readonly number[] | null {
  const event = parseEvent(schedule);
  if (event === null || event.date !== null || event.isUtc) return null;
  return event.weekdays.flatMap((day) => event.minutes.map((minute) => day * DAY_MINUTES + minute));
}

function longestStep(sorted: readonly number[]): number {
  return sorted.reduce((most, value, index) => Math.max(most, value - (sorted[index - 1] ?? value)), 0);
}

/** The days with a run, counted from 1970. */
function runDays(date: NonNullable<CalendarEvent['date']>, weekdays: readonly number[]): number[] {
  const years = date.years.filter((year) => year >= YEARS.first && year <= YEARS.last);
  return years.flatMap((year) =>
    date.months.flatMap((month) =>
      date.days.flatMap((day) => {
        const at = new Date(Date.UTC(year, month - 1, day));
        const occurs = at.getUTCDate() === day && weekdays.includes((at.getUTCDay() + 6) % 7);
        return occurs ? [at.getTime() / (DAY_MINUTES * MINUTE_MS)] : [];
      }),
    ),
  );
}

function parseEvent(schedule: string): CalendarEvent | null {
  const text = schedule.trim().toLowerCase();
  const local = text.replace(/\s+utc$/, '');
  const words = (SHORTHANDS.get(local) ?? local).split(/\s+/);
  const take = (pattern: RegExp): string | undefined =>
    pattern.test(words[0] ?? '') ? words.shift() : undefined;
  const weekdays = weekdaysOf(take(/^[a-z]/) ?? 'mon..sun');
  const date = dateOf(take(/-/) ?? '*-*');
  const minutes = minutesOfDay(words.shift() ?? '0:0');
  if (weekdays === null || date === undefined || minutes === null || words.length > 0) return null;
  return { weekdays, date, minutes, isUtc: local !== text };
}

function weekdaysOf(text: string): number[] | null {
  const found = new Set<number>();
  for (const part of text.split(',')) {
    const [from = -1, to = from] = part
      .split(/\.\.|-/)
      .map((word) => DAYS.findIndex((day) => word === day || word === day.slice(0, 3)));
    if (from < 0 || to < 0) return null;
    for (let count = 0; count <= (to - from + 7) % 7; count += 1) found.add((from + count) % 7);
  }
  return [...found].toSorted((a, b) => a - b);
}

/** Parses a date: `*-*-01`, `*-1..7`, `1,7-1`. Undefined: it is invalid. */
function dateOf(text: string): CalendarEvent['date'] | undefined {
  const parts = text.split('-');
  const [yearText = '', monthText = '', dayText = ''] = parts.length === 2 ? ['*', ...parts] : parts;
  if (parts.length > 3) return undefined;
  if ([yearText, monthText, dayText].every((part) => part === '*')) return null;
  const [years, months, days] = [
    valuesOf(yearText, 0, 2199),
    valuesOf(monthText, 1, 12),
    valuesOf(dayText, 1, 31),
  ];
  return years === null || months === null || days === null ? undefined : { years, months, days };
}

/** Parses a time: `22:30`, `2,14:00`, `0/6:00:30`; a lone number or pattern counts minutes of each hour. */
function minutesOfDay(text: string): number[] | null {
  const parts = text.split(':');
  const [hourText = '', minuteText = '', secondText = '0'] = parts.length === 1 ? ['*', text] : parts;
  const hours = valuesOf(hourText, 0, 23);
  const minutes = valuesOf(minuteText, 0, 59);
  if (hours === null || minutes === null || valuesOf(secondText, 0, 59) === null || parts.length > 3)
    return null;
  return hours.flatMap((hour) => minutes.map((minute) => hour * 60 + minute));
}

/** The values of a list such as `1,8..18/2`, in order. */
function valuesOf(text: string, least: number, most: number): number[] | null {
  const found = new Set<number>();
  for (const part of text.split(',')) {
    const [, range = '', step] = /^([^/]+)(?:\/(\d+))?$/.exec(part) ?? [];
    const [, from, to] = /^(\d+)(?:\.\.(\d+))?$/.exec(range) ?? [];
    if (range !== '*' && from === undefined) return null;
    const first = range === '*' ? least : Number(from);
    const last = range === '*' || (step !== undefined && to === undefined) ? most : Number(to ?? from);
    const by = Number(step ?? 1);
    if (by < 1 || by > most || first < least || first > last || last > most) return null;
    for (let value = first; value <= last; value += by) found.add(value);
  }
  return [...found].toSorted((a, b) => a - b);
}
