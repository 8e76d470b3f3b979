/**
 * Recognizes objections to a proof that a slow node alone can cause. They still forbid a start, but an operation reads
 * again before it gives up. Pure.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import type { Situation } from '../../model/situation.ts';
import { respondingGuestOn } from '../nodes/signs-of-life.ts';
import { isWrongPlugUndecided } from '../nodes/wrong-plug.ts';
import { responseFrom } from './failed-reads.ts';

/**
 * Whether further reads may clear a doubt that `source` is off. They never replace a sign of life. `starting`: other
 * guests whose copies may have been started.
 */
export function hasTransientDoubt(
  source: Target,
  situation: Omit<Situation, 'now'>,
  starting: ReadonlySet<string>,
): boolean {
  const { observation, state } = situation;
  const view = observation.clusters[source.cluster];
  if (view === undefined || responseFrom(source, situation, starting) !== null) return false;
  const responding = respondingGuestOn(situation, view, source.node);
  if (responding === null || responding.source === 'foreign') return isWrongPlugUndecided(state, view);
  // A copy's response is attributed to its original if the copy's notes were read too early, or not at all.
  const current = state.containers[responding.container]?.current ?? source;
  return starting.has(responding.container) || nodeKey(current) !== nodeKey(source);
}
