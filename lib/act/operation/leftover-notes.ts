/** Warns of what an interrupted task has left on a node, and only an operator can delete. */

import { INTERNAL } from '../../model/internal.ts';
import { shellStep } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { shellWord } from '../../util/text.ts';
import type { OperationContext } from './steps.ts';

export type Reporting = Pick<OperationContext, 'guest' | 'reporter'>;

/** `what`: the leftover and its node, for the title. */
export function reportLeftover(
  { guest, reporter }: Reporting,
  what: string,
  problem: string,
  next: Advice,
): void {
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: guest.name,
    title: `${guest.name}: ${what}`,
    text: problem,
    urgent: true,
    next,
    [INTERNAL]: { isHarmless: true },
  });
}

export function reportIncompleteArchive(context: Reporting, node: string, path: string): void {
  reportLeftover(
    context,
    `incomplete archive on ${node}`,
    'the interrupted backup has left an archive that no job prunes',
    advice`to free its space, run ${shellStep(`rm -f ${shellWord(path)}`, 'lose-data')} there, once ${node} is online`,
  );
}
