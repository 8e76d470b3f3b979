/**
 * Handles other copies on nodes that do not respond. They forbid the start of the current copy until they are proven
 * off and blocked.
 */

import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { allCopies, copiesOf, isUnstarted } from '../../decide/copies/find-copies.ts';
import { isProofSufficient, proofOf } from '../../decide/proof/proof.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Copy } from '../../model/decision.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { OperationContext } from '../operation/steps.ts';
import { guardSuperseded } from './retire.ts';

interface UnreachableCopies {
  readonly proven: readonly Copy[];
  readonly unproven: readonly Copy[];
}

/** The copies beside `current` whose nodes do not respond, by whether they are proven not to run. */
export async function unreachableCopies(
  context: OperationContext,
  current: Copy,
): Promise<UnreachableCopies> {
  const { guest, inventory, runtime } = context;
  // The start gate checks the guest's addresses.
  const observation = await observeGuestFresh(context, guest, { services: false, backups: false });
  const state = context.state.read();
  const record = state.containers[guest.name];
  const unreachable = allCopies(copiesOf(guest, observation, record)).filter(
    (copy) =>
      !isSameLocation(copy, current) &&
      !apiResponds(observation.clusters[copy.cluster], copy.node) &&
      !isUnstarted(copy, record),
  );
  const known = { observation, probes: [], inventory, state, now: runtime.clock.now() };
  const proven = unreachable.filter((copy) => isProofSufficient(proofOf({ ...known, copy }), guest.failover));
  return { proven, unproven: unreachable.filter((copy) => !proven.includes(copy)) };
}

/**
 * Sets the autostart block of older copies that are proven off. Others are skipped: the start is refused anyway, and
 * their nodes may only be booting. Throws as `guardSuperseded` does.
 */
export async function blockOlderCopies(context: OperationContext, current: Copy): Promise<void> {
  if (current.epoch === 0) return;
  const { proven } = await unreachableCopies(context, current);
  if (proven.length > 0)
    await guardSuperseded(context, (old) => proven.some((copy) => isSameLocation(copy, old)));
}
