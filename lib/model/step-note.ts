/** What a step reports when it ends: a sentence for operators, and a result for the code. */

import type { StepRecord } from './operation.ts';

/** A plain sentence reports an ordinary success. */
export type StepNote = string | { readonly note: string; readonly result: NonNullable<StepRecord['result']> };

type Noted = Pick<StepRecord, 'note' | 'result'>;

/**
 * Part of the journal format; never reword it. Versions without `result` recognize a warning by it, and keep a backup
 * protected because of it. They also drop `result` when they rewrite a journal.
 */
const WARNING_PREFIX = 'warning:';
/** How versions without `result` ended the note of a verification that ran no service check. Never reword it. */
const LEGACY_ONLY_RUNS = 'only that it runs is checked, not that its service answers';

/** The report of a step that did not do all of its work, although the operation continues. */
export function warning(text: string): Exclude<StepNote, string> {
  return { note: `${WARNING_PREFIX} ${text}`, result: 'warning' };
}

export function notedAs(reported: StepNote): Noted {
  return typeof reported === 'string' ? { note: reported } : reported;
}

export function isWarning({ note, result }: Noted): boolean {
  return result === undefined ? note.startsWith(WARNING_PREFIX) : result === 'warning';
}

/**
 * Whether a verification only waited for the guest to stay up, so that its duration is not the service's start time.
 */
export function verifiedOnlyRunning({ note, result }: Noted): boolean {
  return result === undefined ? note.endsWith(LEGACY_ONLY_RUNS) : result === 'only-runs';
}

/** The warning of a verification that has kept a copy although its checks did not pass. */
export function unverifiedNotes(steps: readonly StepRecord[]): string[] {
  const last = steps.findLast(({ name }) => name.startsWith('verify'));
  return last !== undefined && isWarning(last) ? [last.note] : [];
}
