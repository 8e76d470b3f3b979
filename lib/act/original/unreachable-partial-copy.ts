/**
 * Handles a partial copy that cannot be inspected, because its target node failed during the restore. If the original's
 * node recovers meanwhile, the guard keeps the original stopped for as long as that copy may take over, because another
 * ProxWarden host may be working on it.
 */

import { isUnstarted, type Copies } from '../../decide/copies/find-copies.ts';
import { findGuard } from '../../decide/copies/ha-guard.ts';
import { copyName } from '../../decide/copies/names.ts';
import { proofOf } from '../../decide/proof/proof.ts';
import { switchOff } from '../../decide/remedies/failed-node.ts';
import { removeBlockStep } from '../../decide/remedies/ha-entries.ts';
import { guestLabel, haSid } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy, Proof } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { hasTakenOver } from '../../model/phase.ts';
import { guestStep, onNode } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import type { ActContext } from '../operation/context.ts';
import { type ReconcileFinding } from './finding.ts';

type Context = Pick<ActContext, 'inventory' | 'operations' | 'runtime' | 'state'>;

/**
 * The unfinished copies that may still take over. A copy cannot if it is ProxWarden's own and its start was never
 * requested. If another host may have restored it instead, its node must also be fenced.
 */
export function copiesThatMayTakeOver(
  context: Context,
  guest: ProtectedGuest,
  { pending }: Copies,
  observation: Observation,
): readonly Copy[] {
  return pending.filter((copy) => {
    if (isUnstarted(copy, context.state.read().containers[guest.name])) return false;
    return !isOperationAbandoned(context, copy) || proofAt(context, guest, copy, observation).level < 3;
  });
}

/**
 * Why an original stays stopped on a recovered node, and the command that fixes it; null if this copy is not the cause.
 */
export function keptStoppedFinding(
  context: Context,
  guest: ProtectedGuest,
  { current }: Copies,
  partial: Copy,
  observation: Observation,
): ReconcileFinding | null {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (current === null || view === undefined || !apiResponds(view, current.node)) return null;
  if (apiResponds(observation.clusters[partial.cluster], partial.node)) return null;
  if (detailOfCopy(observation, current)?.status !== 'stopped' || findGuard(view, current) === null)
    return null;
  const { node } = current;
  const what = `${copyName(current, guest.cluster)} is kept stopped although ${node} is back online, because ${partial.node} failed while ${partial.operation ?? 'another run'} was restoring ${guestLabel(partial)} on it`;
  const todo = isOperationAbandoned(context, partial)
    ? advice`the guest starts once ${partial.node} is back online or fenced; ${powerOffHint(context, guest, partial, observation)}`
    : advice`if no other ProxWarden host is working on this guest, run ${removeBlockStep(haSid(current))} and ${onNode(node, guestStep(current, 'start'))}`;
  return { container: guest.name, text: what, next: todo, act: null };
}

function isOperationAbandoned({ operations }: Context, { operation }: Copy): boolean {
  const op = operations.list().operations.find(({ id }) => id === operation);
  return op !== undefined && op.status !== 'running' && !hasTakenOver(op) && op.data.started.length === 0;
}

function proofAt(
  { inventory, runtime, state }: Context,
  { name }: ProtectedGuest,
  copy: Copy,
  observation: Observation,
): Proof {
  return proofOf({
    copy,
    observation,
    probes: observation.probes[name] ?? [],
    inventory,
    state: state.read(),
    now: runtime.clock.now(),
  });
}

function powerOffHint(
  context: Context,
  guest: ProtectedGuest,
  partial: Copy,
  observation: Observation,
): Advice {
  const { node } = partial;
  return (
    switchOff({ inventory: context.inventory, observation }, partial) ??
    proofAt(context, guest, partial, observation).raise[0] ??
    `bring ${node} back online`
  );
}
