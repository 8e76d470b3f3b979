/** Converts durations and sizes between human-readable notation and milliseconds or bytes. */

import { InputError } from './errors.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const WEEK_MS = 7 * DAY_MS;

const MS = { ms: 1, s: 1000, m: MINUTE_MS, h: HOUR_MS, d: DAY_MS } as const;
/** Ten years. More is a typing mistake, and sums of such numbers stay exact. */
const LONGEST_MS = 3650 * MS.d;

/** The pattern of `parseDuration`, for the JSON Schema. */
export const DURATION_PATTERN = '^([0-9]+([.][0-9]+)?(ms|s|m|h|d))+$';

function has<T extends object>(table: T, key: string | undefined): key is keyof T & string {
  return key !== undefined && Object.hasOwn(table, key);
}

/**
 * `500ms`, `90s`, `1m30s`, `1.5h` or `7d` as milliseconds. Throws InputError for anything else, a missing unit included.
 */
export function parseDuration(text: string): number {
  if (!new RegExp(DURATION_PATTERN).test(text)) {
    throw new InputError('is not a duration', {
      hint: 'use a number with a unit, such as 500ms, 90s, 1m30s, 24h, 7d',
    });
  }
  let ms = 0;
  for (const [, amount, unit] of text.matchAll(/([\d.]+)([a-z]+)/g))
    if (has(MS, unit)) ms += Math.round(Number(amount) * MS[unit]);
  if (ms > LONGEST_MS) throw new InputError('is longer than ten years', { hint: 'use a shorter duration' });
  return ms;
}

/** A readable duration, two units at most: `500 ms`, `1.5 s`, `1 min 30 s`, `4 h 2 min`, `2 d 3 h`. */
export function formatDuration(ms: number): string {
  if (!Number.isFinite(ms)) return 'unknown';
  if (ms < 0) return `-${formatDuration(-ms)}`;
  if (Math.round(ms) === 0) return '0 s';
  if (Math.round(ms) < MS.s) return `${Math.round(ms)} ms`;
  if (ms < 9950) return `${Number((ms / MS.s).toFixed(1))} s`;
  // Rounded to the smaller of the two units first, so that 119.9 s is `2 min` and never `1 min 60 s`.
  const seconds = Math.round(ms / MS.s);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return pair(seconds, 60, 'min', 's');
  const minutes = Math.round(ms / MS.m);
  if (minutes < 1440) return pair(minutes, 60, 'h', 'min');
  return pair(Math.round(ms / MS.h), 24, 'd', 'h');
}

function pair(amount: number, base: number, large: string, small: string): string {
  const rest = amount % base;
  const whole = `${Math.floor(amount / base)} ${large}`;
  return rest === 0 ? whole : `${whole} ${rest} ${small}`;
}

/** `2026-11-22 20:16:47` by this machine's clock and in its time zone, as in the logs of the nodes. */
export function formatStamp(at: number): string {
  const date = new Date(at);
  const [month, day, ...time] = [
    date.getMonth() + 1,
    date.getDate(),
    date.getHours(),
    date.getMinutes(),
    date.getSeconds(),
  ].map((part) => String(part).padStart(2, '0'));
  return `${date.getFullYear()}-${month}-${day} ${time.join(':')}`;
}

/** The time zone of `formatStamp` at that moment: `UTC`, `UTC+1`, `UTC-3:30`. */
export function zoneOf(at: number): string {
  const ahead = -new Date(at).getTimezoneOffset();
  if (ahead === 0) return 'UTC';
  const [hours, minutes] = [Math.floor(Math.abs(ahead) / 60), Math.abs(ahead) % 60];
  return `UTC${ahead < 0 ? '-' : '+'}${hours}${minutes === 0 ? '' : `:${minutes}`}`;
}

/** The time, `20:16`, with the date if it is not on the day of `now`: `2026-11-22 20:16`. */
export function formatMoment(at: number, now: number): string {
  const [day = '', time = ''] = formatStamp(at).slice(0, -3).split(' ');
  return formatStamp(now).startsWith(day) ? time : `${day} ${time}`;
}

/** `12 min ago (20:16)`; within the last minute without the time, `just now` within the last second. */
export function formatAgo(at: number, now: number): string {
  return `${formatAge(at, now)}${now - at < MS.m ? '' : ` (${formatMoment(at, now)})`}`;
}

/** `12 min ago`, for narrow tables; `just now` within the last second. */
export function formatAge(at: number, now: number): string {
  return now - at < MS.s ? 'just now' : `${formatSpan(now - at)} ago`;
}

/** An age in whole seconds, and from ten minutes on in whole minutes. Callers show the time of day beside it. */
export function formatSpan(ms: number): string {
  const unit = ms < 10 * MS.m ? MS.s : MS.m;
  return formatDuration(Math.round(Math.max(ms, 0) / unit) * unit);
}

/** `12 min, since 20:16`; within the last minute without the time. */
export function formatSince(at: number, now: number): string {
  const ms = now - at;
  return `${formatSpan(ms)}${ms < MS.m ? '' : `, since ${formatMoment(at, now)}`}`;
}

/** `2 h, until 20:16`; within the next minute without the time. */
export function formatUntil(at: number, now: number): string {
  const ms = at - now;
  return `${formatSpan(ms)}${ms < MS.m ? '' : `, until ${formatMoment(at, now)}`}`;
}

/** A readable size: `0 B`, `512 B`, `1.5 GiB`, `120 GiB`. */
export function formatSize(bytes: number): string {
  if (!Number.isFinite(bytes)) return 'unknown';
  if (bytes < 0) return `-${formatSize(-bytes)}`;
  let value = Math.round(bytes);
  let unit = 'B';
  for (const larger of ['KiB', 'MiB', 'GiB', 'TiB']) {
    if (shorten(value) < 1024) break;
    value /= 1024;
    unit = larger;
  }
  return `${shorten(value)} ${unit}`;
}

/** A missing amount. It is rounded up, so that freeing what is shown is enough. */
export function formatShortfall(bytes: number): string {
  const unit = [4, 3, 2, 1].map((power) => 1024 ** power).find((size) => size <= bytes) ?? 1;
  const step = bytes < 100 * unit ? unit / 10 : unit;
  return formatSize(Math.ceil(bytes / step) * step);
}

function shorten(value: number): number {
  return value < 100 ? Number(value.toFixed(1)) : Math.round(value);
}
