/**
 * Finishes a failover that has ended before its copy served, because the copy did not start or its service was late.
 * The final steps run once, when the copy first passes its checks: in a start in place, or else after a poll.
 */

import { countFailover } from '../../decide/brakes/limits.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { Copy } from '../../model/decision.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasBegun, requestStart } from '../../model/phase.ts';
import type { GuestState } from '../../model/state/state.ts';
import { stepsOfWarnings } from '../../model/step-note.ts';
import { joinAdvice } from '../../util/advice.ts';
import { LockedError } from '../../util/errors.ts';
import { formatMoment } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { reportServiceUp } from '../operation/end.ts';
import { beginManualOperation, endManualOperation } from '../operation/manual-operation.ts';
import type { OperationContext, Step } from '../operation/steps.ts';
import { runAfterHooks, runFinalSteps } from './final-steps.ts';
import { repairSteps } from './vmid-advice.ts';

/** The failover that created this copy, if it still owes its final steps. */
export function unfinishedFailover(
  { state, operations }: ActContext,
  name: string,
  copy: Copy,
): Operation | undefined {
  const record = state.read().containers[name];
  // A source that its rollback has made current again names the failover too.
  if (copy.was !== undefined) return undefined;
  if (record?.unfinished !== copy.operation && !isStartRepeated(record, copy)) return undefined;
  const failover = operations.list().operations.find(({ id }) => id === copy.operation);
  return failover && withCopy(failover, copy);
}

/**
 * The journal, with the copy that hooks and messages must name. The file may name a later attempt, or may have lost the
 * copy's restore and start in a power cut.
 */
function withCopy(failover: Operation, { cluster, node, vmid, epoch, since, source }: Copy): Operation {
  const { action, data } = failover;
  const chosen = data.volid ?? action?.volid ?? null;
  // The time of another backup would understate the loss.
  const isChosen = source === undefined || archiveOf(source) === archiveOf(chosen ?? '');
  const backupAt = isChosen ? (data.backupAt ?? action?.backupAt ?? null) : null;
  const op = { ...failover, data: { ...data, target: { cluster, node }, volid: source ?? chosen, backupAt } };
  requestStart(op, { vmid, epoch, since });
  return op;
}

/** Whether the copy's failover has ended because it did not start, and no start has succeeded since. */
export function isStartRepeated(record: GuestState | undefined, copy: Copy): boolean {
  return record?.undone?.repeats?.step === 'start' && record.undone.operation === copy.operation;
}

/** Counts that failover as a move, now that its copy has run. Returns the note on its data loss. Idempotent. */
export async function recordLateMove(
  { op, state, runtime }: OperationContext,
  failover: Operation,
): Promise<string[]> {
  const now = runtime.clock.now();
  const { action, createdAt: at, endedAt, data } = failover;
  const hasRunBefore = hasBegun(failover, 'verify');
  await state.update((s) => {
    const record = s.containers[op.container];
    if (record === undefined) return;
    // A stored record may lack it.
    record.unfinished = failover.id;
    // `ack` has ended the cooldown of a copy that had run by then.
    if (hasRunBefore && (record.ackedAt ?? 0) > at) return;
    if ((record.lastFailoverAt ?? 0) < (endedAt ?? at)) record.lastFailoverAt = hasRunBefore ? endedAt : now;
    if (action?.mode !== 'automatic' || record.autoFailovers.includes(at)) return;
    record.autoFailovers.push(at);
    const node = action.sourceAlive ? null : nodeKey(action.from);
    Object.assign(s, countFailover(s, Infinity, { at, container: op.container, node, now }));
  });
  if (data.backupAt !== null) return [`the changes since ${formatMoment(data.backupAt, now)} are missing`];
  // The journal may have lost the backup's time. One that the failover has created itself lacks nothing.
  return action?.volid == null ? [] : [`the changes since the backup ${data.volid} are missing`];
}

/**
 * Runs that failover's `after` hooks, and returns the warnings. The next polls back the copy up, restore its onboot and
 * release the old backup.
 */
export async function completeFailover(
  context: OperationContext,
  failover: Operation,
  copy: Copy,
): Promise<string[]> {
  const hooks: Step = { name: 'hooks after', run: (c) => runAfterHooks({ ...c, op: failover }, copy) };
  const warnings = await runFinalSteps(context, copy, [hooks]);
  await context.state.update(({ containers }) => {
    const record = containers[failover.container];
    if (record === undefined) return;
    record.owedBackup = { cluster: copy.cluster, vmid: copy.vmid, has: 'none' };
    delete record.unfinished;
    if (record.error?.whileAlive === true && record.error.operation === failover.id) record.error = null;
    // Otherwise, after a start by hand, the next start in place would complete the failover again.
    if (isStartRepeated(record, copy)) record.undone = null;
  });
  return warnings;
}

/** Completes the failovers whose copies a poll has found healthy. `isHeld`: whether a guest must be left alone now. */
export async function completeLateFailovers(
  context: ActContext,
  { clusters }: Observation,
  isHeld: (name: string) => boolean,
): Promise<void> {
  const { containers } = context.state.read();
  for (const guest of Object.values(context.inventory.guests)) {
    const { unfinished, verdict, current = null } = containers[guest.name] ?? {};
    if (unfinished === undefined || current === null || verdict?.kind !== 'healthy') continue;
    if (guest.mode === 'off' || isHeld(guest.name)) continue;
    // The hooks run only for a copy that its node shows to be the current one.
    if (!apiResponds(clusters[current.cluster], current.node)) continue;
    const failover = unfinishedFailover(context, guest.name, current);
    try {
      if (failover !== undefined) await completeAfterPoll(context, guest, failover, current);
    } catch (error) {
      // Another host with the same state has just begun an operation, usually this one.
      if (!(error instanceof LockedError)) throw error;
    }
  }
}

async function completeAfterPoll(
  context: ActContext,
  guest: ProtectedGuest,
  failover: Operation,
  copy: Copy,
): Promise<void> {
  const what = `finish the failover ${failover.id}`;
  const given = { kind: 'reconcile', reason: what, action: null } as const;
  const own = beginManualOperation(context, guest, given, { what, steps: ['hooks after'] });
  const record = context.state.read().containers[guest.name];
  if (record?.unfinished !== failover.id)
    return endManualOperation(own, 'cancelled', 'another run has finished that failover');
  const loss = await recordLateMove(own, failover);
  const warnings = await completeFailover(own, failover, copy);
  const text = [`running on ${copy.node} as ${guestLabel(copy)}`, ...loss, ...warnings].join('; ');
  const verifiedAt = record.streak?.since ?? context.runtime.clock.now();
  const repairs = failover.action === null ? [] : repairSteps(failover.action, copy);
  const label = copy.vmid === failover.action?.from.vmid ? undefined : guestLabel(copy);
  // The all-clear derives the loss from the backup's time, if that is known.
  const notes = failover.data.backupAt === null ? [...loss, ...warnings] : warnings;
  reportServiceUp(
    { ...own, op: { ...failover, data: { ...failover.data, verifiedAt } } },
    {
      text,
      followUp: joinAdvice([...stepsOfWarnings(own.op.steps), ...repairs], '; ') || undefined,
      [INTERNAL]: { copy: label, notes },
    },
  );
  endManualOperation(own, 'done', text);
}
