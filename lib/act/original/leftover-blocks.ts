/** Finds autostart blocks on guests that must not have one. */

import { wasStarted, type Copies } from '../../decide/copies/find-copies.ts';
import { findGuard, type GuardParts } from '../../decide/copies/ha-guard.ts';
import { isHalfRestored } from '../../decide/copies/half-restored.ts';
import { copyName } from '../../decide/copies/names.ts';
import { unusedSinceBoot } from '../../decide/health/after-boot.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isUnread } from '../../model/cluster/last-task.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { parseOnbootNote } from '../../model/copies/onboot-note.ts';
import type { Copy } from '../../model/decision.ts';
import { mayRestart } from '../../model/inventory/consent.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { StepRecord } from '../../model/operation.ts';
import type { GuestState } from '../../model/state/state.ts';
import { warning, type StepNote } from '../../model/step-note.ts';
import { guestStep, onNode } from '../../model/steps/steps.ts';
import type { PveApi } from '../../pve/api.ts';
import { advice } from '../../util/advice.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import { reconcileAction, TIDYING } from '../operation/reconcile-operation.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import type { ReconcileFinding } from './finding.ts';
import { removeGuard } from './ha-guard.ts';
import { restoreOnbootByApi } from './restore-onboot.ts';
import { startCurrentCopy } from './source.ts';

/**
 * An HA guard that an operation could not remove from the current copy, whose node has recovered. Starting a guarded
 * guest would put it under the HA manager's control (docs/dev/proxmox.md, “Autostart block”), and
 * without a start it would stay stopped. `contenders`: the unfinished copies that may still take over.
 */
export function leftoverGuardFinding(
  guest: ProtectedGuest,
  { current, pending, problems }: Copies,
  observation: Observation,
  { record, contenders }: { readonly record: GuestState | undefined; readonly contenders: readonly Copy[] },
): ReconcileFinding | null {
  // While another copy is being restored, the host that restores it may rely on the guard.
  if (current === null || contenders.length > 0 || problems.length > 0) return null;
  // An unfinished copy that has been used may have newer data, so the block stays until the owner has chosen.
  if (pending.some((copy) => wasStarted(copy, observation))) return null;
  // An automatic restart has an operation of its own, whose waits do not hold up the run.
  const needsStart = !mayRestart(guest.failover) && hasMissedBoot(current, record, observation);
  if (needsStart && pending.some((copy) => isUseUnread(copy, observation))) return null;
  return leftoverBlockFinding(guest, current, observation, { isCurrent: true, needsStart });
}

/** Whether the node of a complete copy responds, but has not reported whether the copy has been used. */
function isUseUnread(copy: Copy, observation: Observation): boolean {
  const detail = detailOfCopy(observation, copy);
  if (detail === undefined || isHalfRestored(detail)) return false;
  const responds = apiResponds(observation.clusters[copy.cluster], copy.node);
  return responds && (detail.status === null || isUnread(detail.lastTask));
}

/** Whether the guest has onboot=1, but has been neither started nor stopped since its node booted. */
function hasMissedBoot(copy: Copy, record: GuestState | undefined, observation: Observation): boolean {
  const isOnboot = detailOfCopy(observation, copy)?.onboot === true;
  return isOnboot && record !== undefined && unusedSinceBoot(copy, record, observation) !== null;
}

/** The autostart block of a guest that must not have one. It is the current copy, or no copy at all. */
export function leftoverBlockFinding(
  guest: ProtectedGuest,
  at: Copy,
  observation: Observation,
  { isCurrent, needsStart = false }: { readonly isCurrent: boolean; readonly needsStart?: boolean },
): ReconcileFinding | null {
  const role = isCurrent ? 'the current copy' : `not a copy of ${guest.name}`;
  const view = observation.clusters[at.cluster];
  const guard = view === undefined ? null : findGuard(view, at);
  if (!apiResponds(view, at.node)) return null;
  if (guard === null) return leftoverOnbootFinding(guest, at, observation, { role, isCurrent });
  const key = copyName(at, guest.cluster);
  // A group or rule without its entry prevents no start.
  const isKeptStopped = needsStart && guard.entry !== null;
  const andStart = isKeptStopped ? ', and start the guest' : '';
  return {
    container: guest.name,
    text: `${key} is ${role} but has an autostart block (${guardText(guard)}) from an earlier operation; planned action: remove the block${andStart}`,
    act: reconcileAction(
      guest,
      `remove the autostart block of ${key}`,
      [
        {
          name: 'remove guard',
          run: async (c, r) => {
            const api = await quorateApi(c, at.cluster);
            const isRemoved = await removeGuard(c, api, at);
            if (!isCurrent) await reportMissedStart(c, api, at);
            if (isKeptStopped && isRemoved) return startOnce(c, r, api, at);
            return isRemoved ? 'removed' : { note: 'no autostart block', result: 'skipped' };
          },
        },
      ],
      TIDYING,
    ),
  };
}

/** No later run repeats a start that fails, since the block is gone. The guest's own alert then has the step. */
async function startOnce(
  context: OperationContext,
  record: StepRecord,
  api: PveApi,
  copy: Copy,
): Promise<StepNote> {
  try {
    return `removed; ${await startCurrentCopy(context, record, api, { copy, ranHere: false })}`;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    return warning(`removed, but ${guestLabel(copy)} was not started (${messageOf(error)})`);
  }
}

/** Like `leftoverBlockFinding`, for an onboot that was cleared through a root shell and never restored. */
function leftoverOnbootFinding(
  guest: ProtectedGuest,
  at: Copy,
  observation: Observation,
  { role, isCurrent }: { readonly role: string; readonly isCurrent: boolean },
): ReconcileFinding | null {
  const detail = detailOfCopy(observation, at);
  const note = detail === undefined ? null : parseOnbootNote(detail.description);
  if (note === null || detail?.lock !== null) return null;
  const key = copyName(at, guest.cluster);
  return {
    container: guest.name,
    text: `${key} is ${role} but still has onboot=0 from ${note.by.join(', ')}; planned action: restore the previous value`,
    act: reconcileAction(
      guest,
      `restore the onboot setting of ${key}`,
      [
        {
          name: 'onboot',
          run: async (c, r) => {
            const api = await quorateApi(c, at.cluster);
            const restored = await restoreOnbootByApi(c, r, api, at, { isCurrent });
            if (!isCurrent) await reportMissedStart(c, api, at);
            return restored ?? { note: 'onboot is already restored', result: 'skipped' };
          },
        },
      ],
      TIDYING,
    ),
  };
}

/** The block has kept another guest from starting at the boot. It is not protected, so only its owner may start it. */
async function reportMissedStart(
  { guest, reporter, signal }: OperationContext,
  api: PveApi,
  at: Copy,
): Promise<void> {
  const { onboot, status } = await api.guestDetail(at.node, at.vmid, { signal });
  if (!onboot || status !== 'stopped') return;
  const title = `${guestLabel(at)} was kept from starting`;
  const next = advice`to start it, run ${onNode(at.node, guestStep(at, 'start'))}`;
  const text = `${guestLabel(at)} could not be told from an old copy while ${at.node} was down`;
  reporter.report({
    kind: 'note',
    level: 'warn',
    container: guest.name,
    title,
    text,
    urgent: true,
    next,
  });
}

function guardText({ entry, rule, group }: GuardParts): string {
  if (entry !== null) return `${entry.sid}, ${entry.state}`;
  return rule === null ? `group ${group?.group ?? ''}` : `rule ${rule.rule}`;
}
