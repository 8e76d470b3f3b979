/** Scalar values of PVE's replies. Perl doesn't keep numbers and strings apart, so both are accepted everywhere. */

import * as z from 'zod';
import { configText, isReserved, foreignText } from '../../util/text.ts';
import { parseUpid } from './upid.ts';

/** A number for calculations. A number that is larger than any size in bytes is refused. */
export const number = z
  .union([
    z.number(),
    z
      .string()
      .regex(/^-?\d+(?:\.\d+)?(?:e[+-]\d+)?$/)
      .transform(Number),
  ])
  .refine((value) => Math.abs(value) <= Number.MAX_SAFE_INTEGER);
/** vmids and the like. */
export const integer = number.refine(Number.isInteger);
/** A PVE time in seconds since the epoch. It must be before the year 10000, so that it converts to a valid date. */
export const seconds = number.refine((value) => value >= 0 && value < 253_402_300_800);
export const text = z.union([z.string(), z.number()]).transform(String);
/** A line of program output, sanitized for display. */
export const line = text.transform((written) => foreignText(written, 1000));
/** A name that a guest's user chooses, made safe for display. No valid one changes. */
export const label = text.transform(configText);
/** Yes or no. Perl's own false is the empty string. */
export const flag = z
  .union([z.boolean(), text])
  .transform(String)
  .refine((value) => isOn(value) || /^(?:0|off|no|false|)$/i.test(value), { error: 'is neither 0 nor 1' })
  .transform(isOn);

/** Whether a value in Proxmox VE's files means yes. The API returns 1. */
export function isOn(written: string | undefined): boolean {
  return /^(?:1|on|yes|true)$/i.test(written ?? '');
}

/** A name by Proxmox VE's rules. Names become parts of requests, of file names and of shell arguments. */
export const nodeName = named(/^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$/);
export const storageId = named(/^[a-zA-Z][a-zA-Z0-9_.-]{0,98}[a-zA-Z0-9]$/);
/** A UPID. */
export const taskId = z.string().refine((upid) => parseUpid(upid) !== null, { error: 'is not a UPID' });

function named(pattern: RegExp) {
  return text.refine((name) => pattern.test(name) && !isReserved(name), {
    error: 'is not a valid name',
  });
}
