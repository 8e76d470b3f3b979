/** Lets a series of runs notice that an operator has confirmed a node off, on this host or another. */

import type { StateStore } from '../../state/store.ts';
import { StateError } from '../../util/errors.ts';

/** Returns a function that shows whether a confirmation has requested a run since. */
export function watchConfirmations(state: Pick<StateStore, 'read'>): () => boolean {
  const known = state.read().runRequestedAt;
  return () => {
    try {
      return state.read().runRequestedAt !== known;
    } catch (error) {
      // The next run reports an unreadable state.
      if (error instanceof StateError) return false;
      throw error;
    }
  };
}
