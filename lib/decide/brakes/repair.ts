/** Words what the operator must repair after a failover has failed. Pure. */

import type { Operation } from '../../model/operation.ts';
import { stepLabel } from '../../model/step-names.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';

/** A longer error quotes a command line or gives advice, and stands only in the details. */
const ERROR_MAX = 150;

/** Names the last task that has failed, and the nodes on which its step has. Undefined: no task has failed. */
export function repairOf({ steps }: Pick<Operation, 'steps'>): string | undefined {
  const failed = steps.flatMap(({ name, status, task, note }) =>
    status === 'failed' && task !== null && !name.startsWith('undo: ')
      ? { ...task, note, step: stepLabel(name.replace(/ #\S+$/, '')) }
      : [],
  );
  const last = failed.at(-1);
  if (last === undefined) return undefined;
  if (last.stoppedFor !== undefined) return `free space on ${last.stoppedFor} on ${last.node}`;
  const nodes = new Set(failed.filter(({ step }) => step === last.step).map(({ node }) => node));
  const cause = last.note.length > ERROR_MAX ? `the step "${last.step}" has failed` : last.note;
  return `fix the cause on ${listed([...nodes])} (${cause})`;
}

/** Without `repair`, the cause is unknown. */
export function repairStep(guest: string, repair: string | undefined): Advice {
  return repair ?? advice`fix the cause, which ${proxwarden('history', guest)} shows`;
}
