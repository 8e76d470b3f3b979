/**
 * Delays the hard stop of a busy guest. It may be installing updates or checking its disks, and a hard stop would damage
 * it. In that state it neither serves clients nor responds to a shutdown request.
 */

import { busyGraceLeftMs, BUSY_BYTES_PER_SECOND, isUpdateRate } from '../../decide/health/activity.ts';
import { probesPass } from '../../decide/health/verdict.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import { updateLimitMs } from '../../model/inventory/update-limit.ts';
import { FailedError } from '../../util/errors.ts';
import { formatDuration } from '../../util/units.ts';
import { CancelledError } from '../operation/outcome.ts';
import { recheck } from '../operation/recheck.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';

const POLL_INTERVAL_MS = 30_000;

/** In bytes per second. */
function rateOf(counter: 'diskBytes' | 'writtenBytes', last: GuestDetail, now: GuestDetail): number {
  return (((now[counter] ?? 0) - (last[counter] ?? 0)) / Math.max(now.readAt - last.readAt, 1)) * 1000;
}

/**
 * Waits until the guest is idle, for at most the time that an update may take. `before`: its status before the
 * shutdown was requested. Throws FailedError if its service passes its checks again.
 */
export async function waitUntilIdle(
  context: OperationContext,
  cluster: string,
  before: GuestDetail,
): Promise<void> {
  const { guest, op, runtime, signal, reporter } = context;
  const { node, vmid } = before;
  const api = await quorateApi(context, cluster);
  const { activity, usualWriteRate } = context.state.read().containers[op.container] ?? {};
  // The time for which the restart has already waited for this guest counts too.
  const since = activity?.busy?.since ?? before.readAt;
  for (let last = before; ;) {
    const now = await api.guestDetail(node, vmid, { signal });
    const rate = rateOf('diskBytes', last, now);
    const isUpdating =
      op.action?.mode !== 'by-hand' && isUpdateRate(rateOf('writtenBytes', last, now), now, usualWriteRate);
    const limitMs = isUpdating ? updateLimitMs(guest) : guest.rebootGraceMs;
    const isBusy = rate >= BUSY_BYTES_PER_SECOND && now.readAt - since < limitMs;
    if (now.status === 'stopped' || !(isBusy || isBusyContainer(context, now))) return;
    await assertStillFailing(context, now);
    if (last === before)
      reporter.report({
        kind: 'note',
        level: 'warn',
        container: op.container,
        text: `${guestLabel(now)} has not shut down, but its disks are busy (it may be installing updates); waiting up to ${formatDuration(limitMs)} (rebootGrace) for it to become idle before powering it off`,
      });
    last = now;
    await runtime.clock.sleep(POLL_INTERVAL_MS, signal);
  }
}

/** On ZFS a container shows no writes, but the polls also see its CPU. */
function isBusyContainer({ guest, op, state, runtime }: OperationContext, { type }: GuestDetail): boolean {
  if (type === 'qemu' || op.action?.mode === 'by-hand') return false;
  return busyGraceLeftMs(guest, state.read().containers[guest.name] ?? {}, runtime.clock.now()) > 0;
}

/** Throws if the guest passes its checks again: CancelledError if that makes the operation needless, else FailedError. */
export async function assertStillFailing(context: OperationContext, detail: GuestDetail): Promise<void> {
  if (!probesPass(context.guest, await recheck(context))) return;
  const text = `${guestLabel(detail)} on ${detail.node} passes its checks again, so it was not powered off`;
  throw context.op.action?.mode === 'automatic' ? new CancelledError(text) : new FailedError(text);
}
