/** Turns onboot on again for guests that have left the inventory, or have `mode: off`. Nothing else would start them. */

import { isSameVmid } from '../../decide/copies/clusters-and-vmids.ts';
import { copyName } from '../../decide/copies/names.ts';
import { onbootReturnObstacle } from '../../decide/copies/onboot-return.ts';
import { trackedGuests } from '../../decide/copies/removed-guests.ts';
import { listedAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { ownMember } from '../../model/inventory/mutual.ts';
import type { GuestState } from '../../model/state/state.ts';
import { messageOf, rethrowUnlessStepFailed } from '../../util/errors.ts';
import type { ActContext } from '../operation/context.ts';
import { setConfig } from '../operation/read-back.ts';
import { quorateApi } from '../operation/steps.ts';

export async function returnOnboot(
  context: ActContext,
  observation: Observation,
  busy: ReadonlyMap<string, string>,
): Promise<void> {
  const { inventory, state, reporter, signal } = context;
  for (const [name, record] of Object.entries(state.read().containers)) {
    if (record.onbootBefore !== 'on' || (inventory.guests[name]?.mode ?? 'off') !== 'off') continue;
    const copy = busy.has(name) ? null : releasedCopy(context, observation, name, record);
    if (copy === null) continue;
    try {
      const api = await quorateApi(context, copy.cluster);
      const { macs } = await api.guestDetail(copy.node, copy.vmid, { signal, statusMs: 0 });
      // The vmid may belong to another guest by now.
      if (macs.some((mac) => record.identity?.macs.includes(mac))) {
        await setConfig(context, api, copy, { onboot: true });
        const text = `${copyName(copy)} has onboot=1 again because ProxWarden no longer starts it`;
        reporter.report({ kind: 'note', level: 'info', container: name, text });
      }
      await state.update((s) => void delete s.containers[name]?.onbootBefore);
    } catch (error) {
      rethrowUnlessStepFailed(error, signal);
      const text = `cannot set onboot=1 on ${copyName(copy)} (${messageOf(error)}); the next run retries`;
      reporter.report({ kind: 'note', level: 'warn', container: name, text });
    }
  }
}

/** The current copy; null: a newer one may exist, or another entry or instance is responsible for it. */
function releasedCopy(
  { inventory, state }: ActContext,
  observation: Observation,
  name: string,
  record: GuestState,
): Copy | null {
  const known = state.read();
  const tracked = trackedGuests(inventory, observation, known).find(({ guest }) => guest.name === name);
  const copy = tracked === undefined ? record.current : tracked.copies.current;
  if (copy === null || listedAt(observation.clusters[copy.cluster], copy) === undefined) return null;
  if (inventory.mutual !== undefined && ownMember(inventory)?.cluster !== copy.cluster) return null;
  const isRenamed = Object.values(inventory.guests).some(
    (guest) => guest.mode !== 'off' && isSameVmid(known.containers[guest.name]?.current ?? guest, copy),
  );
  const isOnlyCopyToStart =
    tracked === undefined
      ? Object.keys(inventory.clusters).every((cluster) => observation.clusters[cluster]?.quorate === true)
      : onbootReturnObstacle(tracked.guest, tracked.copies, observation, record) === null;
  return isOnlyCopyToStart && !isRenamed ? copy : null;
}
