/** Repeats the decision on an operator's request while stale or failed reads block the failover from a failed node. */

import { UNREAD_BACKUP_WAIT_MS, unreadNewestBackup } from '../../decide/backups/unread.ts';
import { nodesAwaitingConfirmation } from '../../decide/gate.ts';
import { mayLackReads, type StandingRequest } from '../../decide/proof/failed-reads.ts';
import { obstaclesOf } from '../../decide/refusal.ts';
import type { Decision } from '../../model/decision.ts';
import type { ActContext } from '../operation/context.ts';
import { ReadWatch, REPEAT_LIMIT_MS, slowClusterError, waitToRepeat } from '../operation/read-watch.ts';

/** The limit while nobody has confirmed the failure, or while other guests of the request are ready and would wait too. */
const SHORT_LIMIT_MS = 120_000;

/**
 * Returns the decisions once complete reads support them. `since`: when the request was made. Throws RequestEndedError
 * if it becomes void, or if no guest can be moved when the time is up.
 */
export async function decideOnCompleteReads(
  context: ActContext,
  { since, isConfirmed }: { readonly since: number; readonly isConfirmed: boolean },
  decide: (context: ActContext) => Promise<readonly Decision[]>,
): Promise<readonly Decision[]> {
  const { runtime, state } = context;
  const begunAt = runtime.clock.now();
  let failedNodes: StandingRequest[] = [];
  for (let tries = 1; ; tries += 1) {
    const watch = new ReadWatch(context);
    const decisions = await decide(watch.context);
    for (const request of failedNodes) await watch.assertStands(request);
    const unread =
      Math.abs(runtime.clock.now() - since) < UNREAD_BACKUP_WAIT_MS && unreadBackup(watch, decisions);
    if (unread) {
      const first = { container: null, obstacle: unread, limitMs: UNREAD_BACKUP_WAIT_MS };
      await waitToRepeat(context, tries === 1 ? first : null);
      continue;
    }
    // A cluster without quorum doesn't show its guests.
    const sourcesOf = ({ container, current }: Decision): StandingRequest[] => {
      const at = current ?? state.read().containers[container]?.current;
      return at == null ? [] : [{ cluster: at.cluster, node: at.node, since }];
    };
    const lacking = decisions.filter(
      (decision) =>
        mayLackReads(decision) && sourcesOf(decision).every((at) => watch.responseFrom(at) === null),
    );
    const [first] = lacking;
    if (first === undefined || !watch.isIncomplete) return decisions;
    failedNodes = lacking.flatMap(sourcesOf);
    const isAnyReady = decisions.some((d) => d.action !== null || nodesAwaitingConfirmation(d).length > 0);
    const limitMs = isConfirmed && !isAnyReady ? REPEAT_LIMIT_MS : SHORT_LIMIT_MS;
    const obstacle = obstaclesOf(first)[0]?.evidence ?? first.why;
    if (Math.abs(runtime.clock.now() - begunAt) >= limitMs) {
      if (!isConfirmed || isAnyReady) return decisions;
      throw slowClusterError(
        obstacle,
        limitMs,
        lacking.map(({ container }) => container),
      );
    }
    await waitToRepeat(context, tries === 1 ? { container: null, obstacle, limitMs } : null);
  }
}

/** Names a newest backup that could not be read, unless its guest gets a fresh one; null: there is none. */
function unreadBackup({ backups }: ReadWatch<ActContext>, decisions: readonly Decision[]): string | null {
  const [unread] = decisions.flatMap(({ current, action }) =>
    current === null || action?.volid === null ? [] : (unreadNewestBackup(backups, current) ?? []),
  );
  return unread === undefined ? null : `${unread.volid}: ${unread.problem}`;
}
