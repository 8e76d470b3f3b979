/**
 * Decides when an upgraded node converts the state that the nodes share. An older release stops at a newer format. So if
 * the first upgraded node converted at once and then failed, nothing would recover its guests. It waits instead, while
 * another online node polls. Pure.
 */

import type { State } from '../../model/state/state.ts';
import type { UpgradeWait } from '../../model/state/upgrade-wait.ts';
import { lastPollOn } from '../../state/installed-nodes.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** In the intervals of the runs: two runs, and the time for the second one. That also lets a node finish its boot. */
const SILENT_RUNS = 2.5;
/** After a longer gap in its own waiting, this node does not know whether the others were able to poll. */
const GAP_RUNS = 1.5;

interface Waiting {
  readonly state: Pick<State, 'runners'>;
  /** The other online nodes that have not been upgraded. */
  readonly older: readonly string[];
  /** Null: this node has not waited yet. */
  readonly before: UpgradeWait | null;
  /** The measured time between the runs; null: unknown. */
  readonly intervalMs: number | null;
  readonly now: number;
}

/** By older node: since when it has been seen online. Empty: none has polled for its time, so this node takes over. */
export function awaitedNodes({ state, older, before, intervalMs, now }: Waiting): UpgradeWait['onlineSince'] {
  const runMs = Math.max(MINUTE_MS, intervalMs ?? 0);
  const watched = before !== null && Math.abs(now - before.at) <= GAP_RUNS * runMs ? before.onlineSince : {};
  const onlineSince = Object.fromEntries(older.map((node) => [node, watched[node] ?? now]));
  const isRecent = (at = -Infinity): boolean => Math.abs(now - at) < SILENT_RUNS * runMs;
  return older.some((node) => isRecent(lastPollOn(state, node)) || isRecent(onlineSince[node]))
    ? onlineSince
    : {};
}
