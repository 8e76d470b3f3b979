/** Which steps get a line without `--verbose`. The journal, the JSON and the log of a CI job have all of them. Pure. */

import type { Event } from '../../model/events.ts';
import { INTERNAL } from '../../model/internal.ts';
import { splitStepName } from '../../model/step-names.ts';
import { WARNING_PREFIX } from '../../model/step-note.ts';

type StepDone = Extract<Event, { kind: 'step-done' }>;

/** By stored name: the steps that only gather evidence, or keep ProxWarden's own records. */
const ROUTINE: ReadonlySet<string> = new Set([
  'preflight',
  'check config',
  'prove',
  'read back',
  'protect backup',
  'lift protection',
  'undo: protection',
  'note its home',
]);

/** Whether the step has changed nothing that an operator would notice, and has nothing to warn of. */
export function isRoutine({ step, note, [INTERNAL]: internal }: StepDone): boolean {
  if (internal?.isNotable === true) return false;
  return ROUTINE.has(splitStepName(step).name) && !note.startsWith(WARNING_PREFIX);
}

/** Whether the step is named after the copy or backup that it removes, which its note names again. */
export function namesItsSubject(step: string): boolean {
  return /^(?:delete|remove|release) \S+\//.test(step);
}
