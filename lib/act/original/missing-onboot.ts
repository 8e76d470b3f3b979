/** Restores the onboot that a guest had before a failover, if the failover ended before restoring it. */

import type { Copies } from '../../decide/copies/find-copies.ts';
import { copyName } from '../../decide/copies/names.ts';
import { onbootReturnObstacle } from '../../decide/copies/onboot-return.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { RETIRED_TAG } from '../../model/copies/lineage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { guestStep, onNode } from '../../model/steps/steps.ts';
import { advice } from '../../util/advice.ts';
import { setConfig } from '../operation/read-back.ts';
import { reconcileAction } from '../operation/reconcile-operation.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import type { ReconcileFinding } from './finding.ts';

/**
 * A current copy that runs with onboot=0 because a failover cleared it or never set it, so it would not start after its
 * node's next boot. Its onboot is restored once the guest is out of the error state (`ack`).
 */
export function missingOnbootFinding(
  record: GuestState | undefined,
  guest: ProtectedGuest,
  { current, pending, problems }: Copies,
  observation: Observation,
): ReconcileFinding | null {
  if (record?.onbootOwed !== true || record.error !== null) return null;
  if (current === null || pending.length > 0 || problems.length > 0) return null;
  const detail = detailOfCopy(observation, current);
  if (detail?.status !== 'running' || detail.onboot || detail.lock !== null) return null;
  // leftovers.ts reverts such a copy completely.
  if (detail.tags.includes(RETIRED_TAG)) return null;
  const key = copyName(current, guest.cluster);
  const text = `${key} has onboot=0, but had onboot=1 before its last move; planned action: set onboot=1`;
  return restoreOnbootFinding(guest, current, text);
}

function restoreOnbootFinding(guest: ProtectedGuest, current: Copy, text: string): ReconcileFinding {
  const key = copyName(current, guest.cluster);
  return {
    container: guest.name,
    text,
    act: reconcileAction(guest, `restore onboot=1 on ${key}`, [
      { name: 'onboot', run: (c) => writeOnboot(c, current, true) },
    ]),
  };
}

/**
 * Like `missingOnbootFinding`, for a guest whose entry no longer has `autostart: proxwarden`. If its previous onboot is
 * unknown, an operator decides.
 */
export function withheldOnbootFinding(
  record: GuestState | undefined,
  guest: ProtectedGuest,
  copies: Copies,
  observation: Observation,
): ReconcileFinding | null {
  const { current } = copies;
  if (record?.onbootBefore === undefined || guest.failover.autostart === 'proxwarden' || current === null)
    return null;
  const detail = detailOfCopy(observation, current);
  if (detail === undefined || detail.onboot || detail.lock !== null) return null;
  const key = copyName(current, guest.cluster);
  const what = `${key} still has onboot=0 from autostart: proxwarden, so nothing starts it after a boot`;
  const obstacle = onbootReturnObstacle(guest, copies, observation, record);
  if (obstacle !== null)
    return {
      container: guest.name,
      text: `${what}; onboot stays 0 while ${obstacle}`,
      act: null,
      later: true,
    };
  if (record.onbootBefore === 'on')
    return restoreOnbootFinding(guest, current, `${what}; planned action: set onboot=1`);
  const next = advice`to enable autostart, run ${onNode(current.node, guestStep(current, 'set', '--onboot 1'))}`;
  return {
    container: guest.name,
    text: `${what}. The previous value is unknown`,
    next: advice`${next}; to keep onboot=0, run ${proxwarden('ack', guest.name)}`,
    act: null,
    isHarmless: true,
  };
}

export async function writeOnboot(context: OperationContext, copy: Copy, onboot: boolean): Promise<string> {
  await setConfig(context, await quorateApi(context, copy.cluster), copy, { onboot });
  return `${guestLabel(copy)} on ${copy.node} has onboot=${Number(onboot)}`;
}
