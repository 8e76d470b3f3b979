/** Finds copies restored by other ProxWarden hosts. Their vmids differ from a standby's, so the two do not conflict. */

import { isCopyVmid } from '../../../decide/copies/clusters-and-vmids.ts';
import { copiesOf } from '../../../decide/copies/find-copies.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import { observeGuestFresh } from '../../operation/observe-fresh.ts';
import type { OperationContext } from '../../operation/steps.ts';

/** Whether another ProxWarden host has restored, or is restoring, a copy of the same original. */
export async function hasCompetingCopy(
  context: OperationContext,
  { from }: FailoverAction,
): Promise<boolean> {
  const { guest, op, state } = context;
  const observation = await observeGuestFresh(context, guest, { backups: false, services: false });
  const { current, pending } = copiesOf(guest, observation, state.read().containers[op.container]);
  const made = [...pending, ...(current === null ? [] : [current])].some(
    ({ epoch, operation }) => epoch > from.epoch && operation !== op.id,
  );
  const isRestoring = Object.values(observation.clusters).some(({ cluster, details }) =>
    details.some(({ vmid, lock }) => lock === 'create' && isCopyVmid(guest, cluster, vmid)),
  );
  return made || isRestoring;
}
