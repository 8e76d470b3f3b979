/** Supplies the proof that starts this node's guests, for a button that fails no guest over. */

import { fenceNode } from '../../../act/fence/fence.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import { BlockedError } from '../../../util/errors.ts';
import { guestsAwaiting, startBasis } from '../decide/choices.ts';
import type { Choice, PhoneRequest } from '../model/questions.ts';
import { recordConfirmation } from './approve-failover.ts';
import { decideFresh } from './situation.ts';

/** The next run starts the guests. Throws BlockedError if the request is void, or if the node is not proven off. */
export async function approveStart(
  context: ActContext,
  request: PhoneRequest,
  { basis, declinesMoves }: Extract<Choice, { readonly kind: 'failover' }>,
): Promise<void> {
  const at = parseNodeKey(request.place);
  const { situation } = await decideFresh(context, request, () => []);
  const guest = context.inventory.guests[guestsAwaiting(situation, at)[0] ?? ''];
  // An interrupted process has supplied the proof already, or an operator has.
  if (guest === undefined) return;
  if (startBasis(situation, at) !== basis)
    throw new BlockedError(`the proof that ${at.node} is off has changed`);
  if (declinesMoves === true)
    await context.state.update((s) => {
      s.failoverDeclinedAt = { ...s.failoverDeclinedAt, [request.place]: request.acceptedAt };
    });
  if (basis === 'fence') await fenceNode(context, guest, { ...at, isRequested: true });
  else await recordConfirmation(context, request);
  await context.state.update((s) => void (s.runRequestedAt = context.runtime.clock.now()));
}
