/** Determines whether a node's return has outdated the last daily check. Pure. */

import type { State } from '../../model/state/state.ts';
import { MINUTE_MS } from '../../util/units.ts';

/** The time that a node gets to start its API, mount its storages and start its guests. */
const SETTLE_MS = 120_000;
/** The same if no alert waits for the result. A storage in a guest may take this long to return. */
const UNHURRIED_MS = 15 * MINUTE_MS;

/**
 * When (epoch ms) the daily check is repeated because a node has returned since; null: its result still applies, or
 * it has none.
 */
export function recheckTime(
  { ahead, returned }: Pick<State, 'ahead' | 'returned'>,
  now: number,
): number | null {
  if (ahead === null || (ahead.found.length === 0 && ahead.ifNodeDies === undefined)) return null;
  const outcomes = Object.values(ahead.ifNodeDies ?? {});
  const hasObstacle = ahead.found.length > 0 || outcomes.includes('blocked') || outcomes.includes('by-hand');
  // A return in the future was recorded before the clock was set back.
  const last = Math.max(...Object.values(returned ?? {}).flatMap(({ at }) => (at <= now ? at : [])));
  // An obstacle may come from a node that was not ready yet.
  if (hasObstacle) return last + SETTLE_MS > ahead.at ? last + SETTLE_MS : null;
  return last > ahead.at ? last + UNHURRIED_MS : null;
}

/** Whether the alert with this key is about missing nodes, and the last has returned since the daily check. */
export function isEndedByReturn(key: string, state: Pick<State, 'ahead' | 'returned' | 'silent'>): boolean {
  return (
    isAboutMissingNode(key) && recheckTime(state, Infinity) !== null && Object.keys(state.silent).length === 0
  );
}

export function isAboutMissingNode(key: string): boolean {
  return key === 'ahead quorum' || key === 'ahead inconclusive';
}
