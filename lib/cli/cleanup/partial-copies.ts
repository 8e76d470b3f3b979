/** Names the remains of interrupted restores. Their lock keeps a token from deleting them. */

import { isAttempt } from '../../decide/copies/find-copies.ts';
import { deletionAdvice, isHalfRestored } from '../../decide/copies/half-restored.ts';
import type { LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { textOf } from '../../util/advice.ts';

/** Leaves out the original's vmid, whose deletion would take its permissions with it. */
export function partialCopyLines({ guest, copies, observation, state }: LeftoverInput): string[] {
  return [...copies.pending, ...copies.superseded].flatMap((copy) => {
    const detail = detailOfCopy(observation, copy);
    const isOwn = copy.vmid !== guest.vmid && isAttempt(copy, state.containers[guest.name]);
    return isOwn && detail !== undefined && detail.lock !== null && isHalfRestored(detail)
      ? `${guest.name}: ${guestLabel(copy)} on ${copy.node} is left over from an interrupted restore, and is kept because only root can unlock it; ${textOf(deletionAdvice(detail, false))}`
      : [];
  });
}
