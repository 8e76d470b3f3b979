/**
 * Powers a hung node off and on again, on an operator's request. The request is its journal: once the node may be off,
 * whichever process resumes the request powers it on.
 */

import { fenceNode } from '../../../act/fence/fence.ts';
import { powerOnManually } from '../../../act/fence/manual-power.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import { hasRequestedStart } from '../../../model/phase.ts';
import {
  BlockedError,
  FailedError,
  rethrowUnlessStepFailed,
  type ProxwardenError,
} from '../../../util/errors.ts';
import { waitingFor } from '../../../util/waits.ts';
import { mayPowerCycle, reviewNode } from '../decide/choices.ts';
import type { PhoneRequest } from '../model/questions.ts';
import { updateQuestions } from '../state/questions.ts';
import { decideFresh, guestsOn } from './situation.ts';

/** A power supply must discharge, or the machine does not notice the cut. */
const OFF_MS = 10_000;
const POWER_ON_TRIES = 12;

/** Throws BlockedError if the node was not powered off, and FailedError if it was not powered on again. */
export async function powerCycle(context: ActContext, request: PhoneRequest): Promise<void> {
  const { state, runtime, signal } = context;
  const { place } = request;
  const failure = request.mayBeOff ? null : await powerOff(context, request);
  try {
    await powerOn(context, request);
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    // Nothing will power the node on any more, so its "off" counts again.
    await state.update((s) => void delete s.powerCycles?.[place]);
    const { node } = parseNodeKey(place);
    throw new FailedError(`${node} may still be powered off: ${error.message}`, {
      hint: `run \`proxwarden fence on ${place} --yes ${node}\``,
    });
  }
  await state.update((s) => {
    if (failure === null)
      s.powerCycles = { ...s.powerCycles, [place]: { at: runtime.clock.now(), isDone: true } };
    else delete s.powerCycles?.[place];
  });
  if (failure !== null) throw failure;
}

/** Returns why the device has failed, which may have cut the power nevertheless; null: the node is off. */
async function powerOff(context: ActContext, request: PhoneRequest): Promise<ProxwardenError | null> {
  const { state, runtime, signal } = context;
  const { place } = request;
  const at = parseNodeKey(place);
  const { situation } = await decideFresh(context, request, (seen) => reviewNode(seen, at).decisions);
  const [guest] = guestsOn(context, place);
  if (guest === undefined || !mayPowerCycle(situation, at))
    throw new BlockedError(`a failover has begun, or the fence device of ${at.node} cannot be used now`);
  updateQuestions(context, ({ requests }) => {
    for (const own of requests) if (own.place === place) own.mayBeOff = true;
  });
  await state.update((s) => {
    s.powerCycles = { ...s.powerCycles, [place]: { at: runtime.clock.now(), isDone: false } };
    delete s.fenceConfirmed[place];
  });
  try {
    await fenceNode(context, guest, { ...at, isRequested: true });
    return null;
  } catch (error) {
    rethrowUnlessStepFailed(error, signal);
    return error;
  }
}

/** `fence on` refuses while a failover relies on the node being off, and cancels a request that has not begun to. */
async function powerOn(context: ActContext, { place: key, acceptedAt }: PhoneRequest): Promise<void> {
  const { operations, runtime, signal } = context;
  const place = parseNodeKey(key);
  for (let tries = 1; ; tries += 1) {
    await waitingFor(`${place.node} to be powered on again`, runtime.clock.sleep(OFF_MS, signal));
    // A host with its own state takes the "off" for a proof. The node would start the originals of what it has moved.
    const moved = operations
      .recent()
      .operations.find(
        (op) =>
          op.createdAt >= acceptedAt &&
          op.action?.from.cluster === place.cluster &&
          op.action.from.node === place.node &&
          hasRequestedStart(op),
      );
    if (moved !== undefined) throw new BlockedError(`${moved.container} has been failed over meanwhile`);
    try {
      await powerOnManually(context, { place, yes: place.node, driver: undefined, dryRun: false });
      return;
    } catch (error) {
      rethrowUnlessStepFailed(error, signal);
      if (tries === POWER_ON_TRIES) throw error;
    }
  }
}
