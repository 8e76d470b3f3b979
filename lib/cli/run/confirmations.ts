/** Lets a series of runs notice that an operator has confirmed a node off, on this host or another. */

import type { StateStore } from '../../state/store.ts';
import { StateError } from '../../util/errors.ts';

/** Returns a function that shows whether a confirmation has been recorded since. */
export function watchConfirmations(state: Pick<StateStore, 'read'>): () => boolean {
  const known = state.read().fenceConfirmed;
  return () => {
    try {
      return Object.entries(state.read().fenceConfirmed).some(([key, { at }]) => known[key]?.at !== at);
    } catch (error) {
      // The next run reports an unreadable state.
      if (error instanceof StateError) return false;
      throw error;
    }
  };
}
