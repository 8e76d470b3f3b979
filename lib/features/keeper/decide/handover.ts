/** Passes a guest's copy problem on when its keeper changes, since only an archive that has arrived ends it. Pure. */

import { apiResponds } from '../../../model/cluster/node-online.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import type { KeeperRecord } from '../../../model/state/copying.ts';
import { getOwn } from '../../../util/lists.ts';
import type { KeptGuest } from './due.ts';

/** The record at `key`, with the problems that others have reported for its guests. Their next attempt is due at once. */
export function withInheritedProblems(
  records: Readonly<Record<string, KeeperRecord>>,
  key: string,
  guests: readonly KeptGuest[],
): KeeperRecord {
  const own = records[key] ?? { listedAt: 0, seen: '', dueAt: 0, problems: {} };
  const inherited = guests.flatMap(({ guest: { name } }) =>
    Object.values(records).flatMap((other) => {
      const problem = other === own ? undefined : getOwn(other.problems, name);
      return problem === undefined ? [] : [[name, { ...problem, at: 0 }] as const];
    }),
  );
  return inherited.length === 0
    ? own
    : { ...own, dueAt: 0, problems: { ...Object.fromEntries(inherited), ...own.problems } };
}

/** The alerted problems of guests that now have another keeper, which has not inherited them yet. */
export function problemsAwaitingKeeper(
  record: KeeperRecord | undefined,
  view: ClusterView,
  guests: readonly KeptGuest[],
): KeeperRecord['problems'] {
  return Object.fromEntries(
    guests.flatMap(({ guest: { name }, keeper: { node } }) => {
      const problem = getOwn(record?.problems ?? {}, name);
      if (problem?.isAlerted !== true) return [];
      const whileDown = {
        text: `${node}, which would keep it, does not respond`,
        next: `bring ${node} back online`,
      };
      return [[name, apiResponds(view, node) ? problem : { ...problem, ...whileDown }]];
    }),
  );
}
