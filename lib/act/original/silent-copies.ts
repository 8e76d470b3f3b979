/** Handles other copies on nodes that do not respond. They forbid the start of the current copy until they are proven off and blocked. */
import { samePlace } from '../../decide/copies/clusters-and-vmids.ts';
import { allCopies, incarnationsOf, isUnstarted } from '../../decide/copies/incarnations.ts';
import { isEnough, proofOf } from '../../decide/proof/proof.ts';
import { apiAnswers } from '../../model/alive.ts';
import type { Incarnation } from '../../model/decision.ts';
import { observeClosely } from '../operation/observe-closely.ts';
import type { OperationContext } from '../operation/steps.ts';
import { guardSuperseded } from './retire.ts';

interface SilentCopies {
  readonly proven: readonly Incarnation[];
  readonly unproven: readonly Incarnation[];
}

/** The copies beside `current` whose nodes do not respond, by whether they are proven not to run. */
export async function silentCopies(context: OperationContext, current: Incarnation): Promise<SilentCopies> {
  const { container, inventory, runtime } = context;
  // The start gate checks the guest's addresses.
  const observation = await observeClosely(context, container, { services: false, backups: false });
  const state = context.state.read();
  const record = state.containers[container.name];
  const silent = allCopies(incarnationsOf(container, observation, record)).filter(
    (one) =>
      !samePlace(one, current) &&
      !apiAnswers(observation.clusters[one.cluster], one.node) &&
      !isUnstarted(one, record),
  );
  const known = { observation, probes: [], inventory, state, now: runtime.clock.now() };
  const proven = silent.filter((incarnation) =>
    isEnough(proofOf({ ...known, incarnation }), container.failover),
  );
  return { proven, unproven: silent.filter((one) => !proven.includes(one)) };
}

/**
 * Sets the autostart block of older copies that are proven off. Others are skipped: the start is refused anyway, and their nodes
 * may only be booting. Throws as `guardSuperseded` does.
 */
export async function blockOlderCopies(context: OperationContext, current: Incarnation): Promise<void> {
  if (current.epoch === 0) return;
  const { proven } = await silentCopies(context, current);
  if (proven.length > 0) await guardSuperseded(context, (old) => proven.some((one) => samePlace(one, old)));
}
