/** Finds what ended operations left behind: copies that were never started, and changes to the current copy. */

import { attemptOf, type Copies } from '../../decide/copies/find-copies.ts';
import { copyName, copyKey } from '../../decide/copies/names.ts';
import { guestLabel, isTask } from '../../model/cluster/guest-kind.ts';
import { detailOf, detailOfCopy, listedAt } from '../../model/cluster/guest-lookup.ts';
import { isUnread } from '../../model/cluster/last-task.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import { isRetired, parseLineage, RETIRED_TAG } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import { hasTakenOver } from '../../model/phase.ts';
import { guestStep, onNode } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { removeUnstarted } from '../copy/remove.ts';
import type { ActContext } from '../operation/context.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import { quorateApi, type Step } from '../operation/steps.ts';
import { type ReconcileFinding } from './finding.ts';
import { writeOnboot } from './missing-onboot.ts';
import { moveConfigBack } from './move-config.ts';
import { removedNodeFinding, partialRestoreFinding } from './partial-restores.ts';
import { unretire } from './retire.ts';

/**
 * A restored copy that was never started. It is deleted if its operation is known to have ended, and otherwise
 * reported.
 */
export function unstartedCopyFinding(
  context: ActContext,
  guest: ProtectedGuest,
  pending: Copy,
  observation: Observation,
): ReconcileFinding {
  const key = copyName(pending, guest.cluster);
  const toFinding = (text: string, next?: Advice): ReconcileFinding => ({
    container: guest.name,
    ...(next === undefined ? { text: `${key} ${text}` } : { text: `${key} ${text}`, next }),
    act: null,
    isHarmless: detailOfCopy(observation, pending)?.status === 'stopped',
  });
  const op = context.operations.list().operations.find((o) => o.id === pending.operation);
  const attempt = attemptOf(pending, context.state.read().containers[guest.name]);
  const unknown: ReconcileFinding = {
    ...toFinding(
      `is an unfinished copy from operation ${pending.operation ?? '?'}, which is unknown to this ProxWarden host`,
    ),
    // The other instance of a mutual pair removes it, or the next failover supersedes it.
    ...(context.inventory.mutual === undefined ? {} : { later: true }),
  };
  if (op === undefined ? attempt === undefined : op.status === 'running') return unknown;
  const view = observation.clusters[pending.cluster];
  const detail = detailOfCopy(observation, pending);
  const { node } = pending;
  if (view?.quorate === true && !view.nodes.some(({ name }) => name === node))
    return removedNodeFinding(guest, pending);
  if (!apiResponds(view, node))
    return {
      ...toFinding(
        `is left over from ${pending.operation ?? '?'}, and ${node} does not respond; ProxWarden handles the copy when the node is back online`,
      ),
      later: true,
    };
  if (detail !== undefined && isRetired(detail))
    return toFinding(
      `was being replaced by the restore of ${pending.operation ?? '?'}, which was interrupted`,
      advice`once no restore of ${guestLabel(pending)} is running, run ${onNode(node, guestStep(pending, 'unlock'))}`,
    );
  if (detail !== undefined && parseLineage(detail.description) === null)
    return partialRestoreFinding(context, guest, { remains: attempt ?? pending, detail, op });
  if (op === undefined) return unknown;
  const use = signOfUse(op, pending, detail);
  if (use !== null) return toFinding(use, `keep ${guestLabel(pending)} or destroy it manually`);
  if (detail?.status == null || isUnread(detail.lastTask))
    return {
      ...toFinding(`is left over from ${op.id}, and ${node} does not report whether it has been used since`),
      later: true,
    };
  const { moved } = op.data;
  const remove: Step = { name: 'remove copy', run: (o, r) => removeUnstarted(o, r, pending, op.id) };
  return {
    container: guest.name,
    text: `${key} is left over from ${op.id} (${op.status}); planned action: ${moved === null ? 'delete it' : 'set its config aside'}`,
    act: reconcileAction(
      guest,
      `${moved === null ? 'delete' : 'set aside'} the unfinished copy ${key}`,
      [remove, ...(moved === null ? [] : [moveConfigBackStep(op)])],
      { ...TIDYING, data: { moved } },
    ),
  };
}

/** What shows that a leftover copy has been used, and so may contain data; null: nothing that could be read. */
function signOfUse(op: Operation, copy: Copy, detail: GuestDetail | undefined): string | null {
  // Anyone can edit the lineage line in the GUI, and a manual start does not update it.
  if (op.steps.some(({ task }) => isTask(task, 'start') && task.vmid === copy.vmid))
    return `was started by ${op.id}, but its lineage says that it was never started`;
  if (detail?.status === 'running') return `is left over from ${op.id}, and was started outside ProxWarden`;
  if (detail?.status == null || isUnread(detail.lastTask)) return null;
  const { lastTask } = detail;
  return lastTask !== null && lastTask.endedAt >= copy.since
    ? `is left over from ${op.id}, and ${lastTask.user} has used it since (${lastTask.type})`
    : null;
}

/** A config that an operation moved aside and could not move back during its rollback. */
export function movedConfigFinding(
  context: ActContext,
  guest: ProtectedGuest,
  { current, pending }: Copies,
  observation: Observation,
): ReconcileFinding | null {
  if (current !== null || pending.length > 0) return null;
  const op = lastFailoverOf(context, guest);
  const from = op?.action?.from;
  if (op === undefined || from === undefined || op.data.moved === null) return null;
  const view = observation.clusters[from.cluster];
  if (op.status === 'running' || op.status === 'done' || view === undefined || view.via === null) return null;
  if (view.guests.some((g) => g.vmid === from.vmid)) return null;
  const { moved } = op.data;
  return {
    container: guest.name,
    text: `the config of ${copyName(from)} was left in /etc/pve/${moved.to} by ${op.id} (${op.status}); planned action: move it back`,
    act: reconcileAction(guest, `move the config of ${copyName(from)} back`, [moveConfigBackStep(op)], {
      data: { moved },
    }),
  };
}

function lastFailoverOf({ operations }: ActContext, { name }: ProtectedGuest): Operation | undefined {
  return operations.list().operations.findLast((op) => op.container === name && op.kind === 'failover');
}

function moveConfigBackStep(op: Operation): Step {
  return {
    name: 'move config back',
    run(c) {
      const from = op.action?.from;
      if (from === undefined) throw new Error(`bug: ${op.id} has moved a config without an action`);
      return moveConfigBack(c, from);
    },
  };
}

/**
 * A current copy that a failed failover left marked as superseded. With onboot=0 it would not start when its node
 * boots. It is reverted only if the journal has the old values and shows that no copy's start was ever requested.
 */
export function wronglyRetiredFinding(
  context: ActContext,
  guest: ProtectedGuest,
  { current, pending, problems }: Copies,
  observation: Observation,
): ReconcileFinding | null {
  if (current === null || pending.length > 0 || problems.length > 0) return null;
  const { cluster, node } = current;
  const view = observation.clusters[cluster];
  const listed = listedAt(view, current);
  if (view === undefined || listed === undefined || listed.lock !== null) return null;
  const detail = detailOf(view, current);
  if (!listed.tags.includes(RETIRED_TAG) && (detail === undefined || !isRetired(detail))) return null;
  if (!apiResponds(view, node)) return null;
  const key = copyName(current, guest.cluster);
  const text = `${key} is the current copy but is marked as retired (${RETIRED_TAG}), so its onboot may be off`;
  const op = lastFailoverOf(context, guest);
  const from = op?.action?.from;
  const wasUnsuccessful =
    op !== undefined &&
    from !== undefined &&
    from.cluster === cluster &&
    copyKey(from) === copyKey(current) &&
    (op.status === 'error' || op.status === 'failed' || op.status === 'cancelled') &&
    !hasTakenOver(op) &&
    op.data.started.length === 0;
  // Another ProxWarden host may be moving a stopped copy.
  if (!wasUnsuccessful && listed.status !== 'running') return null;
  if (!wasUnsuccessful)
    return {
      container: guest.name,
      text,
      next: advice`if no newer copy is in use, run ${onNode(node, guestStep(current, 'set', '--onboot 1'))} and remove the tag ${RETIRED_TAG}`,
      act: null,
    };
  const onboot = guest.failover.autostart === 'proxwarden' ? null : op.data.onboot;
  return {
    container: guest.name,
    text: `${text}; planned action: revert the changes of the unsuccessful failover ${op.id}`,
    act: reconcileAction(
      guest,
      `revert the changes of ${op.id} to ${key}`,
      [
        {
          name: 'put back',
          run: async (o) => {
            const api = await quorateApi(o, cluster);
            const sentence = `the failover ${op.id} of ${guest.name} came to nothing; this is the current copy.`;
            await unretire(o, api, current, { onboot, sentence });
            return `${guestLabel(current)} on ${node} is no longer marked as retired`;
          },
        },
      ],
      TIDYING,
    ),
  };
}

/**
 * A current copy with onboot=1 although the inventory leaves its start to ProxWarden. Its node could start it next to a
 * newer copy, so onboot is cleared as a precaution, even if an operator set it.
 */
export function unwantedOnbootFinding(
  guest: ProtectedGuest,
  { current, problems }: Copies,
  observation: Observation,
): ReconcileFinding | null {
  if (guest.failover.autostart !== 'proxwarden' || current === null || problems.length > 0) return null;
  const detail = detailOfCopy(observation, current);
  if (detail === undefined || !detail.onboot || detail.lock !== null) return null;
  const key = copyName(current, guest.cluster);
  return {
    container: guest.name,
    text: `${key} has onboot=1, but ProxWarden starts it after a boot (autostart: proxwarden); planned action: set onboot=0`,
    act: reconcileAction(guest, `set onboot=0 on ${key}`, [
      { name: 'onboot off', run: (c) => writeOnboot(c, current, false) },
    ]),
  };
}
