/** Warns of what an interrupted task has left on a node, and only an operator can delete. */

import { INTERNAL } from '../../model/internal.ts';
import { shellWord } from '../../util/text.ts';
import type { OperationContext } from './steps.ts';

export type Reporting = Pick<OperationContext, 'guest' | 'reporter'>;

/** `what`: the leftover and its node, for the title. */
export function reportLeftover(
  { guest, reporter }: Reporting,
  what: string,
  problem: string,
  next: string,
): void {
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: guest.name,
    title: `${guest.name}: ${what}`,
    text: `${problem}; ${next}`,
    urgent: true,
    [INTERNAL]: { isHarmless: true, next },
  });
}

export function reportIncompleteArchive(context: Reporting, node: string, path: string): void {
  reportLeftover(
    context,
    `incomplete archive on ${node}`,
    'the interrupted backup has left an archive that no job prunes',
    `to free its space, run \`rm -f ${shellWord(path)}\` there, once ${node} is online`,
  );
}
