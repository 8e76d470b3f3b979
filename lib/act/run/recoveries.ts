/**
 * Stores a requested recovery, and continues it if its command has ended early. A guest that waits for a restore slot
 * has no journal yet, and with automatic failover off, no run would start it.
 */

import { confirmationStatus } from '../../decide/nodes/confirmed-off.ts';
import { whyRequestIsVoid } from '../../decide/proof/failed-reads.ts';
import { fencesOf, nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Decision, FailoverRequest } from '../../model/decision.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Recovery } from '../../model/state/recovery.ts';
import type { State } from '../../model/state/state.ts';
import { livenessOf, sameOwner, thisProcess } from '../../state/lock/owner.ts';
import { rethrowUnlessStepFailed } from '../../util/errors.ts';
import { groupBy } from '../../util/lists.ts';
import { listed } from '../../util/text.ts';
import { MINUTE_MS } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { ReadWatch, REPEAT_LIMIT_MS, RequestEndedError } from '../operation/read-watch.ts';
import { decideRequests } from './request.ts';

/** A command on another host has begun its first failover after this time. */
const BEGIN_WITHIN_MS = MINUTE_MS;

/** The failed node (`cluster/node`) from which the decision recovers its guest; null: it does something else. */
export function recoveredNode({ kind, action }: Decision): string | null {
  return kind === 'failover' && action?.sourceAlive === false ? nodeKey(action.from) : null;
}

/** Adds to the state those requests whose decisions recover a guest. */
export function addRecoveries(
  context: ActContext,
  state: State,
  decisions: readonly Decision[],
  requests: readonly FailoverRequest[],
): void {
  const { runtime, requestedBy } = context;
  const since = runtime.clock.now();
  const lease = { ...(runtime.runner?.self ?? thisProcess()), heartbeatAt: since };
  for (const [place, group] of groupBy(decisions, recoveredNode)) {
    const own = requests.filter((request) => group.some(({ container }) => container === request.container));
    if (place === null || own.length === 0) continue;
    const isConfirmed = hasConfirmation(context, state, place);
    (state.recoveries ??= []).push({ place, since, lease, isConfirmed, requestedBy, requests: own });
  }
}

function hasConfirmation({ inventory, runtime }: ActContext, state: State, place: string): boolean {
  const fences = fencesOf(inventory, parseNodeKey(place));
  return (confirmationStatus(place, fences, state, runtime.clock.now())?.leftMs ?? 0) > 0;
}

/** The failovers that abandoned recoveries still need, from fresh reads. Removes those that are complete or void. */
export async function continueRecoveries(context: ActContext, observation: Observation): Promise<Decision[]> {
  const decisions: Decision[] = [];
  for (const recovery of context.state.read().recoveries ?? []) {
    if (!isAbandoned(context, recovery)) continue;
    const waiting = waitingGuests(context, recovery);
    try {
      if (waiting.length === 0) await remove(context, recovery);
      else decisions.push(...(await decideOnRecovery(context, recovery, waiting, observation)));
    } catch (error) {
      rethrowUnlessStepFailed(error, context.signal);
      if (error instanceof RequestEndedError) await remove(context, recovery);
      const text = `the requested failover of ${listed(waiting.map(([{ name }]) => name))} was not started: ${error.message}`;
      context.reporter.report({ kind: 'note', level: 'warn', container: null, text });
    }
  }
  return decisions;
}

type Waiting = readonly (readonly [ProtectedGuest, FailoverRequest])[];

function isAbandoned({ runtime, operations }: ActContext, { lease, since }: Recovery): boolean {
  const liveness = (runtime.runner?.liveness ?? livenessOf)(lease);
  if (liveness === 'alive' || liveness === 'dead') return liveness === 'dead';
  const isWorking = operations.running().some((op) => sameOwner(op.lease, lease));
  return !isWorking && Math.abs(runtime.clock.now() - since) > BEGIN_WITHIN_MS;
}

/** A request is good for one failover of each guest, whatever its result. */
function waitingGuests({ inventory, operations, state }: ActContext, { requests, since }: Recovery): Waiting {
  const begun = operations
    .recent()
    .operations.filter((op) => op.kind === 'failover' && op.createdAt >= since);
  const { maintenance } = state.read();
  return requests.flatMap((request) => {
    const guest = inventory.guests[request.container];
    if (guest?.mode !== 'protect' || Object.hasOwn(maintenance, guest.name)) return [];
    return begun.some(({ container }) => container === guest.name) ? [] : [[guest, request] as const];
  });
}

/** Throws RequestEndedError if the node has responded, or the request is too old. */
async function decideOnRecovery(
  context: ActContext,
  { place, since, isConfirmed, requestedBy }: Recovery,
  waiting: Waiting,
  observation: Observation,
): Promise<Decision[]> {
  // A later confirmation belongs to another request, and must not be deleted with this one.
  const standing = { ...parseNodeKey(place), since };
  const isOutdated = (context.state.read().fenceConfirmed[place]?.at ?? 0) > since;
  const why = isOutdated ? whyRequestIsVoid(standing, context.state.read()) : null;
  if (why !== null) throw new RequestEndedError(why);
  const watch = new ReadWatch(context);
  watch.context.onObserved?.(observation, []);
  await watch.assertStands(standing);
  const isValid = isConfirmed
    ? hasConfirmation(context, context.state.read(), place)
    : Math.abs(context.runtime.clock.now() - since) < REPEAT_LIMIT_MS;
  if (!isValid) throw new RequestEndedError(`the ${isConfirmed ? 'confirmation' : 'request'} has expired`);
  const decisions = await decideRequests(watch.context, waiting);
  await watch.assertStands(standing);
  return decisions
    .filter((decision) => recoveredNode(decision) === place)
    .map((decision) => ({ ...decision, [INTERNAL]: { ...decision[INTERNAL], requestedBy } }));
}

async function remove({ state }: ActContext, { place, since }: Recovery): Promise<void> {
  await state.update((s) => {
    const others = (s.recoveries ?? []).filter((other) => other.place !== place || other.since !== since);
    s.recoveries = others.length === 0 ? undefined : others;
  });
}
