/**
 * Recognises a guest that fails its checks while it is working: an update, a migration of its database or a file system
 * check stops the service, and a restart would interrupt it halfway. Pure; times are epoch milliseconds.
 */

import { detailOf, listedAt } from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail, Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { updateLimitMs, type RebootGrace } from '../../model/inventory/update-limit.ts';
import type { Activity } from '../../model/state/activity.ts';
import type { GuestState } from '../../model/state/state.ts';

/** An idle system transfers less. */
export const BUSY_BYTES_PER_SECOND = 500_000;
/** In cores, since one compiler is a small share of a large guest. */
const BUSY_CORES = 0.5;
/** An update has pauses, and a node reports its guests only every ten seconds. */
const IDLE_AFTER_MS = 90_000;
/** A Windows update leaves the disks idle for longer, while it computes or reboots. */
const DISK_IDLE_AFTER_MS = 300_000;

/** Returns the activity updated with one poll; undefined: there is no outage. `record` includes that poll. */
export function updateActivity(
  { activity: before, firstFailureAt, down }: GuestState,
  current: Copy | null,
  { clusters }: Observation,
  now: number,
): Activity | undefined {
  // An outage gets the delay once, even if its service responds briefly.
  if (firstFailureAt === null) return down ? before : undefined;
  if (current === null) return before;
  const listed = listedAt(clusters[current.cluster], current);
  if (listed?.status !== 'running') return before;
  const { cpuCores = 0, ioBytes: bytes } = listed;
  if (bytes === undefined) return before;
  const isBusy = cpuCores >= BUSY_CORES || hasBusyRate(before, { bytes, at: now });
  const busy = isBusy ? { since: before?.busy?.since ?? now, at: now } : before?.busy;
  const disk = diskActivity(before?.disk, detailOf(clusters[current.cluster], current));
  return { bytes, at: now, ...(busy === undefined ? {} : { busy }), ...(disk === undefined ? {} : { disk }) };
}

type Counter = Pick<Activity, 'bytes' | 'at'>;

function hasBusyRate(before: Counter | undefined, { bytes, at }: Counter): boolean {
  if (before === undefined || at <= before.at) return false;
  return ((bytes - before.bytes) / (at - before.at)) * 1000 >= BUSY_BYTES_PER_SECOND;
}

function diskActivity(before: Activity['disk'], detail: GuestDetail | undefined): Activity['disk'] {
  if (detail?.diskBytes === undefined || detail.config.vm?.isWindows !== true) return before;
  const counter = { bytes: detail.diskBytes, at: detail.readAt };
  return { ...counter, busyAt: hasBusyRate(before, counter) ? counter.at : before?.busyAt };
}

/** For how much longer (ms) a busy guest is left alone, at most. A service that spins is busy too, hence the limit. */
export function busyGraceLeftMs(
  guest: RebootGrace,
  { activity }: Pick<GuestState, 'activity'>,
  now: number,
  detail?: GuestDetail,
): number {
  const busy = activity?.busy;
  // A clock that was set back must not make the wait longer.
  if (busy === undefined || now < busy.since) return 0;
  const isUpdating = detail !== undefined && now - (activity?.disk?.busyAt ?? -Infinity) < DISK_IDLE_AFTER_MS;
  if (!isUpdating && now - busy.at >= IDLE_AFTER_MS) return 0;
  return Math.max(busy.since + (isUpdating ? updateLimitMs(guest, detail) : guest.rebootGraceMs) - now, 0);
}
