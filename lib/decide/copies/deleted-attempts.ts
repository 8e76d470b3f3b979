/** Updates the list of a guest's abandoned copies from an observation. Pure. */

import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { attemptsOf, type AbandonedCopy } from '../../model/copies/abandoned-copy.ts';
import { isRetired, parseLineage } from '../../model/copies/lineage.ts';
import type { GuestState } from '../../model/state/state.ts';
import { isListed } from './find-copies.ts';

/** Forgets copies that were abandoned but not deleted, as soon as their cluster no longer has them. */
export function dropDeletedAttempts(record: GuestState, observation: Observation): GuestState {
  const still = attemptsOf(record).flatMap((attempt): AbandonedCopy[] => {
    if (observation.clusters[attempt.cluster]?.quorate !== true) return [attempt];
    if (!isListed(attempt, observation)) return [];
    const detail = detailOfCopy(observation, attempt);
    if (detail?.lock !== null) return [attempt];
    // The copy that it was to replace is still there, or another operation has used the vmid since.
    const madeBy = parseLineage(detail.description)?.operation ?? attempt.operation;
    if (isRetired(detail) || madeBy !== attempt.operation) return [];
    return [detail.status === 'running' ? { ...attempt, unstarted: undefined } : attempt];
  });
  return { ...record, attempts: still };
}
