/** The line of `status` about what outages have left behind, with the one command that removes it. Pure. */

import { copyName } from '../../decide/copies/names.ts';
import { CLEANUP_AFTER_MS } from '../../decide/leftovers/cleanup.ts';
import type { Copy } from '../../model/decision.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { sum } from '../../util/lists.ts';
import { counted, listed } from '../../util/text.ts';
import { formatSpan } from '../../util/units.ts';

export interface Leftovers {
  readonly container: string;
  readonly copies: readonly Copy[];
  /** The volids of its kept archives. */
  readonly archives: readonly string[];
  /** How many backups ProxWarden has made of its deleted copies. */
  readonly backups: number;
  /** It is on its own vmid. Otherwise a cleanup would delete the original that its failback needs. */
  readonly isBack: boolean;
  /** When its current copy took over; null: unknown. */
  readonly since: number | null;
}

/** One line, or one for each node of a mutual pair. `where`: the words for the node that runs a guest's commands. */
export function leftoverNotes(
  all: readonly Leftovers[],
  now: number,
  where: (guest: string) => string,
): string[] {
  return [...new Set(all.map(({ container }) => where(container)))].map((place) => {
    const left = all.filter(({ container }) => where(container) === place);
    const names = left.map(({ container }) => container);
    const copies = left.flatMap((each) => each.copies.map((copy) => copyName(copy)));
    const archives = left.flatMap((each) => each.archives);
    const backups = sum(left.map((each) => each.backups));
    const back = left.filter(({ isBack }) => isBack);
    const waiting = back.filter((each) => each.copies.length + each.archives.length > 0);
    const waitMs = Math.max(...waiting.flatMap(({ since }) => since ?? [])) + CLEANUP_AFTER_MS - now;
    const step = textOf(
      proxwarden(
        'cleanup',
        back.map(({ container }) => container),
        { backups: true },
      ),
    );
    const parts = [
      ...(copies.length === 0 ? [] : [`old copies remain (${listed(copies)})`]),
      ...(backups === 0 ? [] : [`no job prunes ${counted(backups, 'backup')} of deleted copies`]),
      ...(archives.length === 0
        ? []
        : [
            `the original's data is kept in ${archives.length === 1 ? listed(archives) : counted(archives.length, 'archive')}, with any changes that no later copy has`,
          ]),
      ...(back.length === 0
        ? []
        : [`to clean up, ${waitMs > 0 ? `wait ${formatSpan(waitMs)} and ` : ''}run ${step}${place}`]),
    ];
    return `${listed(names)}: ${parts.join('; ')}`;
  });
}
