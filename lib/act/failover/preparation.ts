/** The steps of a failover before its copy is created. */

import { guardName } from '../../decide/copies/ha-guard.ts';
import { guestLabel, haSid } from '../../model/cluster/guest-kind.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import { plannedSource } from '../../model/copies/copy-source.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { StepNote } from '../../model/step-note.ts';
import { moveTransferSteps } from '../backup/copy-archive.ts';
import { fenceNode } from '../fence/fence.ts';
import { claimSteps } from '../mutual/claim.ts';
import type { ActContext } from '../operation/context.ts';
import { runHooks } from '../operation/hooks.ts';
import { observeGuestFresh } from '../operation/observe-fresh.ts';
import { repeating } from '../operation/repeat-reads.ts';
import { quorateApi, type OperationContext, type Step } from '../operation/steps.ts';
import { takeOverGuard } from '../original/ha-guard.ts';
import { checkConfigMovable, moveConfig } from '../original/move-config.ts';
import { proveOtherCopiesOff } from '../original/prove-off.ts';
import { blockMovedConfig, guardOriginal, guardSuperseded, retireOnline } from '../original/retire.ts';
import { keepStoppedSteps } from '../original/returned.ts';
import { backUpSource, assertStillStopped, stopToMove } from '../original/source.ts';
import { lowerVotes } from '../two-nodes/lower-votes.ts';
import { preflight } from './preflight.ts';
import { setAsideSteps } from './set-aside-original.ts';
import { driverOf } from './source-drivers.ts';

/** Lists the steps before the restore, in order. `onProven` receives whether the source's node is fenced. */
export function preparationSteps(
  context: Pick<ActContext, 'inventory'>,
  action: FailoverAction,
  onProven: (isOff: boolean) => void = () => undefined,
): Step[] {
  const prove: Step = {
    name: 'prove',
    run: async (c) => {
      const { note, isOff, isCertain } = await proveOtherCopiesOff(c, action);
      onProven(isOff);
      return isCertain ? note : { note, isNotable: true };
    },
  };
  const leave = action.sourceAlive ? leaveOnlineNode : leaveFailedNode;
  return [
    // The preflight must not count the space of lost disks as about to be freed.
    ...setAsideSteps(action),
    { name: 'preflight', run: (c) => preflight(c, action) },
    ...claimSteps(context, action),
    { name: 'hooks before', run: (c) => runHooks(c, 'before', c.guest.hooks.before) },
    ...[...isolationSteps(action), ...leave(action, prove)].map((step) => repeating(step)),
  ];
}

/** Keeps older copies stopped, and fences the nodes that need it. */
function isolationSteps(action: FailoverAction): Step[] {
  const { from, stopsOlder, lowerVotes: alone } = action;
  const first = stopsOlder === undefined ? [] : [...keepStoppedSteps(stopsOlder, from)];
  if (keepsVmid(action)) first.push({ name: 'check config', run: (c) => checkConfigMovable(c, action) });
  const guard: Step[] =
    from.epoch > 0 ? [{ name: 'guard older copies', run: (c) => guardSuperseded(c) }] : [];
  const fences = action.fence.map((place): Step => ({
    name: `fence ${place}`,
    run: (c) => fenceNode(c, c.guest, { ...parseNodeKey(place), isRequested: action.mode === 'by-hand' }),
  }));
  // Autostart blocks precede any stop: without them neither the copy nor the stopped source would be allowed to start.
  if (alone === undefined) return [...first, ...guard, ...fences];
  // Without quorum nothing could be written, not even autostart blocks.
  const lower: Step = { name: 'lower expected votes', run: (c) => lowerVotes(c, from, alone) };
  return [...first, ...fences, lower, ...guard];
}

function leaveFailedNode(action: FailoverAction, prove: Step): Step[] {
  const { protect, retireSource, moveAside } = sourceSteps(action);
  const rest = keepsVmid(action) ? [protect, moveAside] : [prove, protect, retireSource];
  return [...moveTransferSteps(action), ...rest];
}

/**
 * Lists the steps that stop, back up and retire the source. The proof comes last, because on an online node it requires
 * the onboot=0 that `retire` sets.
 */
function leaveOnlineNode(action: FailoverAction, prove: Step): Step[] {
  const { protect, retireSource, moveAside } = sourceSteps(action);
  const stop: Step =
    action.stopped === undefined
      ? { name: 'stop source', run: (c, r) => stopToMove(c, r, action, () => preflight(c, action)) }
      : { name: 'source stays stopped', run: (c) => assertStillStopped(c, action) };
  const backUp: Step[] =
    action.volid === null ? [{ name: 'backup source', run: (c, r) => backUpSource(c, r, action) }] : [];
  return [
    stop,
    ...backUp,
    ...moveTransferSteps(action),
    protect,
    retireSource,
    keepsVmid(action) ? moveAside : prove,
  ];
}

function sourceSteps(action: FailoverAction): Record<'protect' | 'retireSource' | 'moveAside', Step> {
  return {
    protect: { name: 'protect backup', run: (c) => driverOf(plannedSource(action)).hold(c, action) },
    retireSource: { name: 'retire', run: (c) => retire(c, action) },
    // This includes its own proof.
    moveAside: { name: 'move config', run: (c) => moveConfig(c, action) },
  };
}

function keepsVmid(action: FailoverAction): boolean {
  return action.retire === 'config-moved';
}

async function retire(context: OperationContext, action: FailoverAction): Promise<StepNote> {
  const { op, operations } = context;
  const { from } = action;
  if (action.retire === 'nothing-to-do')
    return { note: `${guestLabel(from)} has no config in this cluster`, result: 'skipped' };
  if (action.retire === 'onboot-off' && !action.sourceAlive)
    return blockMovedConfig(
      context,
      await observeGuestFresh(context, context.guest, { backups: false, services: false }),
      from,
    );
  if (action.retire === 'risk-accepted')
    return `${guestLabel(from)} may start when ${from.node} is back online; the inventory accepts this risk`;
  if (action.retire === 'onboot-known-off')
    return `${guestLabel(from)} had onboot=0 when ${from.node} last responded, so it stays stopped when the node is back online`;
  const api = await quorateApi(context, from.cluster);
  if (action.retire === 'onboot-off' || action.retire === 'config-moved') {
    await retireOnline(
      context,
      api,
      from,
      `superseded by ${op.container}'s copy made by ${op.id}; it must not be started.`,
    );
    return `${guestLabel(from)} on ${from.node} has onboot=0`;
  }
  const version = await api.version({ signal: context.signal });
  op.data.guard = { sid: haSid(from), group: guardName(version, from) };
  operations.save(op);
  const message = await guardOriginal(context, api, from);
  // Another host that is restoring a copy yields to the standby, and would then remove the autostart block.
  if (plannedSource(action).hasRivals) await takeOverGuard(context, api, from, op.id);
  return message;
}
