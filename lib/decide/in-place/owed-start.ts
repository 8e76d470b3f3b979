/** Finds the start that a stopped guest is still owed, because a passing trouble has prevented an earlier one. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { RETRY_PAUSE } from '../brakes/failure-policy.ts';
import type { GuestCase } from '../decision-input.ts';
import { couldStart } from './in-place.ts';

/** Why the guest is started before any move, regardless of `restart`. Null: no start is owed or possible now. */
export function owedStartReason(guestCase: GuestCase): string | null {
  const { current } = guestCase.copies;
  if (current === null || detailOfCopy(guestCase.observation, current)?.status !== 'stopped') return null;
  const cause = causeOf(guestCase);
  return cause !== null && couldStart(guestCase, current)
    ? `start ${guestLabel(current)} on ${current.node} because ${cause}`
    : null;
}

function causeOf(guestCase: GuestCase): string | null {
  const { restartedAt, stopFailed, deadDisk } = guestCase.record;
  if ((stopFailed?.at ?? 0) > (restartedAt ?? Infinity)) return 'the stop of its restart has ended';
  if ((deadDisk?.backAt ?? 0) > (restartedAt ?? 0)) return 'its storage is active again';
  return repeatedStartInMs(guestCase) === 0 ? 'its failover could not start it' : null;
}

/** The time until the next start of a copy that its failover could not start; the pauses double. Null: it is no such copy. */
export function repeatedStartInMs({
  record: { undone, restartedAt },
  copies: { current },
  now,
}: Pick<GuestCase, 'record' | 'copies' | 'now'>): number | null {
  if (undone?.repeats?.step !== 'start' || undone.operation !== current?.operation) return null;
  if (restartedAt === null || restartedAt < undone.at || now < restartedAt) return 0;
  const pauseMs = Math.min(Math.max(restartedAt - undone.at, RETRY_PAUSE.firstMs), RETRY_PAUSE.lastMs);
  return Math.max(restartedAt + pauseMs - now, 0);
}
