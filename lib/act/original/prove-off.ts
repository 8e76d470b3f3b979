/** Proves that a guest's other copies are not running, just before a step that depends on it. */

import { isSameLocation } from '../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../decide/copies/find-copies.ts';
import { insufficientProofText, proofText } from '../../decide/proof/proof-text.ts';
import { isProofSufficient, proofOf, stepsToRaiseProof } from '../../decide/proof/proof.ts';
import { apiResponds, isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { FailoverAction, Copy } from '../../model/decision.ts';
import { joinAdvice } from '../../util/advice.ts';
import { BlockedError } from '../../util/errors.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import type { OperationContext } from '../operation/steps.ts';

/**
 * Proves from fresh reads that no other copy is running. Throws BlockedError with the missing evidence. `at`: the time
 * of the oldest read (epoch ms). `answers`: the source's node is online. `isOff`: that node is fenced.
 * `isCertain`: no copy is only probably off.
 */
export async function proveOtherCopiesOff(
  context: OperationContext,
  action: FailoverAction,
): Promise<{
  readonly note: string;
  readonly at: number;
  readonly answers: boolean;
  readonly isOff: boolean;
  readonly isCertain: boolean;
}> {
  const { guest, inventory, runtime, state } = context;
  const observeOptions = { neighbours: true, backups: false };
  // An online node's report needs no further evidence. The guest's addresses are checked in the background meanwhile.
  const brief = action.sourceAlive
    ? await observeGuestFresh(context, guest, { ...observeOptions, services: false })
    : null;
  const othersIn = (seen: Observation): Copy[] => {
    const { superseded } = copiesOf(guest, seen, state.read().containers[guest.name]);
    return [action.from, ...superseded.filter((i) => !isSameLocation(i, action.from))];
  };
  const observation =
    brief !== null && othersIn(brief).every((other) => apiResponds(brief.clusters[other.cluster], other.node))
      ? brief
      : await observeGuestFresh(context, guest, observeOptions);
  const now = runtime.clock.now();
  const message: string[] = [];
  let isOff = false;
  let isCertain = true;
  for (const other of othersIn(observation)) {
    const proof = proofOf({
      copy: other,
      observation,
      probes: observation.probes[guest.name] ?? [],
      inventory,
      state: state.read(),
      now,
    });
    const text = proofText(proof, other, guest.cluster);
    if (!isProofSufficient(proof, guest.failover))
      throw new BlockedError(insufficientProofText(proof, other, guest), {
        hint: joinAdvice(stepsToRaiseProof(proof, guest.failover), '; '),
      });
    message.push(text);
    isCertain &&= proof.level > 1;
    if (other === action.from) isOff = proof.level === 3;
  }
  const view = observation.clusters[action.from.cluster];
  return {
    note: message.join('; '),
    at: view?.at ?? 0,
    answers: view !== undefined && isNodeOnline(view, action.from.node),
    isOff,
    isCertain,
  };
}
