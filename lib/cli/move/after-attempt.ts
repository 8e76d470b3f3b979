/** Continues a `failover` that has waited for the automatic attempt on its guest. */

import { refuseBusy } from '../../act/operation/running.ts';
import {
  awaitAttempts,
  decideAfterAttempt,
  releaseHolds,
  type LeftAlone,
} from '../../act/run/await-attempt.ts';
import { decideRequests } from '../../act/run/request.ts';
import type { Decision } from '../../model/decision.ts';
import type { Operation } from '../../model/operation.ts';
import type { ExitCode } from '../../util/errors.ts';
import { requireGuest } from '../guests/select-guests.ts';
import type { Session } from '../session.ts';
import { decideWithConfirmation, onlyDecision } from './confirm-off.ts';
import { requestOf, type Failover } from './failover-arguments.ts';
import { moveGuest, printLeftAlone } from './move.ts';

/** `startOver`: runs the command again, once the attempt no longer occupies the guest. */
export async function moveAfter(
  session: Session,
  args: Failover,
  attempt: Operation,
  startOver: () => Promise<ExitCode>,
): Promise<ExitCode> {
  const guest = requireGuest(session.inventory, attempt.container);
  try {
    const [op = attempt] = await awaitAttempts(session, [attempt]);
    const next = await decideAfter(session, args, op);
    if ('status' in next) return printLeftAlone(session, op, next, args.json);
    if (next.kind !== 'none') return await moveGuest(session, { guest, decision: next }, args);
    // The attempt has stalled, or lost its process.
    refuseBusy(session, guest);
    return await startOver();
  } finally {
    await releaseHolds(session);
  }
}

/** Decides on a guest once the wait for its automatic attempt is over. */
export function decideAfter(
  session: Session,
  args: Failover,
  attempt: Operation,
): Promise<Decision | LeftAlone> {
  const guest = requireGuest(session.inventory, attempt.container);
  const request = requestOf(args, guest);
  return decideAfterAttempt(session, attempt, request, async () => {
    const { decisions } = await decideWithConfirmation(session, args, (context, assumedOff) =>
      decideRequests(context, [[guest, request]], assumedOff),
    );
    return onlyDecision(decisions);
  });
}
