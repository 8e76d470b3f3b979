/** Checks a failover that was approved on the phone against fresh reads. */

import type { ActContext } from '../../../act/operation/context.ts';
import { blockingGate } from '../../../decide/gate.ts';
import { addConfirmation } from '../../../decide/proof/extension.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import type { Decision } from '../../../model/decision.ts';
import { BlockedError } from '../../../util/errors.ts';
import { basisOf, decideMoves, movesOf } from '../decide/choices.ts';
import type { Choice, PhoneRequest } from '../model/questions.ts';
import { decideFresh } from './situation.ts';

/**
 * Returns the decisions to execute, and records the operator's confirmation if the button was one. Guests whose failover
 * an interrupted process has begun are left to its journal, as are those whose earlier move has succeeded since. Throws BlockedError, and changes nothing, unless all others
 * would move exactly as approved.
 */
export async function approveFailover(
  context: ActContext,
  request: PhoneRequest,
  { basis, moves, acceptsOld }: Extract<Choice, { readonly kind: 'failover' }>,
): Promise<readonly Decision[]> {
  const { place, acceptedAt } = request;
  const at = parseNodeKey(place);
  const begun = context.operations
    .recent()
    .operations.filter(
      (op) =>
        op.kind === 'failover' && Math.max(op.createdAt, op.data.verifiedAt ?? op.createdAt) >= acceptedAt,
    );
  const left = moves.filter(({ guest }) => !begun.some(({ container }) => container === guest));
  if (left.length === 0) return [];
  const names = left.map(({ guest }) => guest);
  const isUnplugged = basis === 'unplugged';
  const { decisions } = await decideFresh(context, request, (situation) =>
    decideMoves(situation, at, names, { isUnplugged, acceptsOld }),
  );
  const fresh = movesOf(decisions);
  for (const { guest, from, backup } of left) {
    const now = fresh.find((move) => move.guest === guest);
    if (now === undefined)
      throw blockedError(
        guest,
        decisions.find(({ container }) => container === guest),
      );
    if (now.from !== from || now.backup !== backup)
      throw new BlockedError(`${guest} would now be restored from another backup than the approved one`);
  }
  // A stronger proof does no harm. A power cut or a risk that the button did not name does.
  const basisNow = basisOf(decisions);
  if (basisNow !== basis && basisNow !== 'proven' && !(basis === 'fence' && begun.length > 0))
    throw new BlockedError(`the proof that ${at.node} is off has changed`);
  if (isUnplugged) await recordConfirmation(context, request);
  return decisions;
}

/** For a request that has passed all checks of `fence confirm`, whose own reads would only add their timeouts. */
export async function recordConfirmation(
  { state }: ActContext,
  { place, acceptedAt, target }: PhoneRequest,
): Promise<void> {
  await state.update((s) => addConfirmation(s, place, { at: acceptedAt, by: `a reader of ${target}` }));
}

function blockedError(guest: string, decision: Decision | undefined): BlockedError {
  const gate = blockingGate(decision?.gates ?? []);
  const why = gate === undefined ? (decision?.why ?? 'it is no longer monitored') : gate.evidence;
  return new BlockedError(`${guest} cannot be failed over: ${why}`, { hint: gate?.flip });
}
