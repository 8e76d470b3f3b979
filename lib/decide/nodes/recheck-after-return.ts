/** Determines whether a node's return has outdated the last daily check. Pure. */

import type { State } from '../../model/state/state.ts';

/** The time that a node gets to start its API, mount its storages and start its guests. */
const SETTLE_MS = 120_000;

/**
 * When (epoch ms) the daily check is repeated because a node has returned since; null: its result still applies. A
 * return can only remove obstacles, so a check that has found none is not repeated.
 */
export function recheckTime(
  { ahead, returned }: Pick<State, 'ahead' | 'returned'>,
  now: number,
): number | null {
  if (ahead === null) return null;
  const outcomes = Object.values(ahead.ifNodeDies ?? {});
  if (ahead.found.length === 0 && !outcomes.includes('blocked') && !outcomes.includes('by-hand')) return null;
  // A return in the future was recorded before the clock was set back.
  const times = Object.values(returned ?? {}).flatMap(({ at }) => (at <= now ? [at + SETTLE_MS] : []));
  const settledAt = Math.max(0, ...times);
  return settledAt > ahead.at ? settledAt : null;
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
