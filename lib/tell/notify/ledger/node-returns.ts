/**
 * Reports the return of a node whose alert has ended without it, because the other node got quorum alone. If guests
 * have left that node, the notice about their old copies reports its return instead. Pure.
 */

import { isAboutMissingNode } from '../../../decide/nodes/recheck-after-return.ts';
import { sentOf } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { TOLD } from '../../../model/state/told.ts';
import { createNotice, type Notice } from '../facts/notices.ts';
import type { Present } from './resolved.ts';

/** How long a node counts as having just returned. */
export const RETURN_MS = 600_000;

/** The last of the nodes that have just returned, as `cluster/node`. */
export function lastReturned({ returned = {} }: Pick<State, 'returned'>, now: number): string | undefined {
  return Object.entries(returned)
    .filter(([, { at }]) => Math.abs(now - at) < RETURN_MS)
    .toSorted(([, a], [, b]) => a.at - b.at)
    .at(-1)?.[0];
}

interface Changes {
  readonly ledger: State['needs'];
  readonly notices: readonly Notice[];
}

export function withNodeReturns(
  stored: Pick<State, 'needs' | 'told'>,
  { ledger, notices }: Changes,
  { up, movedAt, now }: Pick<Present, 'up' | 'movedAt'> & { readonly now: number },
): Changes & Pick<State, 'told'> {
  const told = { ...stored.told };
  const ended = Object.hasOwn(ledger, 'sight') ? undefined : stored.needs['sight'];
  for (const part of sentOf(ended)?.parts ?? [])
    if (part.includes('/') && !up.has(part)) told[TOLD.offlineNode + part] ??= String(ended?.since);
  // The all-clear of such an alert may report the return too.
  const isAwaited = Object.entries(ledger).some(
    ([key, need]) =>
      sentOf(need) !== undefined &&
      (key === 'sight' || (isAboutMissingNode(key) && need.parts === undefined)),
  );
  const returns: Notice[] = [];
  for (const [key, since] of Object.entries(told).filter(([name]) => name.startsWith(TOLD.offlineNode))) {
    const place = key.slice(TOLD.offlineNode.length);
    const isReported =
      [...movedAt.values()].some((at) => at > Number(since)) ||
      notices.some(({ about }) => about?.kind === 'node-back' && about.name === place);
    if (!isReported && (isAwaited || !up.has(place))) continue;
    delete told[key];
    if (!isReported)
      returns.push({
        ...createNotice(
          now,
          'needs-person',
          'info',
          null,
          { kind: 'node-back', name: place, absentAt: Number(since), wasUrgent: true },
          '',
        ),
        claims: [{ condition: 'node-down', subject: place, state: 'resolved' }],
      });
  }
  return { ledger, notices: [...notices, ...returns], told };
}
