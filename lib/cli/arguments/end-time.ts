/** Parses the end of a pause or maintenance: `--for 2h`, `--until 06:00`. */

import { InputError } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { DAY_MS, parseDuration } from '../../util/units.ts';

export interface EndFlags {
  readonly for?: string | undefined;
  readonly until?: string | undefined;
}

/** The end time in epoch ms, or null if the flags set none. Throws InputError unless it is in the future. */
export function parseEndTime(flags: EndFlags, now: number): number | null {
  if (flags.for !== undefined && flags.until !== undefined)
    throw new InputError('--for and --until cannot be combined');
  const flagName = flags.for === undefined ? '--until' : '--for';
  const text = flags.for ?? flags.until;
  if (text === undefined) return null;
  const end = flags.for === undefined ? parseTime(text, now) : now + parseDurationFlag('--for', text);
  if (end <= now) throw new InputError(`${flagName} ${plainText(text)} is in the past`);
  return end;
}

/** Parses a duration flag into milliseconds. Throws InputError. */
export function parseDurationFlag(flag: string, text: string): number {
  try {
    return parseDuration(text);
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new InputError(`${flag} ${plainText(text)} ${error.message}`, { hint: error.hint });
  }
}

/** Parses a time. `06:00` means its next occurrence in local time. A date without a zone is local too. */
function parseTime(text: string, now: number): number {
  const [, hours, minutes] = /^(\d{1,2}):(\d\d)$/.exec(text) ?? [];
  if (hours !== undefined && minutes !== undefined && Number(hours) < 24 && Number(minutes) < 60) {
    const today = new Date(now).setHours(Number(hours), Number(minutes), 0, 0);
    // Not always 24 hours later: a daylight saving change makes it 23 or 25.
    return today > now ? today : new Date(now + DAY_MS).setHours(Number(hours), Number(minutes), 0, 0);
  }
  const isDateTime = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d)?(Z|[+-]\d\d:\d\d)?$/.test(text);
  const at = isDateTime ? Date.parse(text.replace(' ', 'T')) : Number.NaN;
  if (Number.isNaN(at))
    throw new InputError(`--until ${plainText(text)} is not a valid time`, {
      hint: 'use 06:00 or 2026-12-01T06:00 (local time), or 2026-12-01T06:00Z (UTC)',
    });
  return at;
}
