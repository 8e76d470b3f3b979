/**
 * Recognises a guest that fails its checks while it is working: an update, a migration of its database or a file system
 * check stops the service, and a restart would interrupt it halfway. Pure; times are epoch milliseconds.
 */

import { detailOf, listedAt } from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail, Observation, GuestView } from '../../model/cluster/observation.ts';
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
/** An error log grows more slowly. Windows gets the lower rate, since a power cut during its update does most harm. */
const UPDATE_BYTES_PER_SECOND = 2_000_000;
/** A node's reports lag, and a guest writes its cache back in bursts, so a shorter time would show false peaks. */
const DISK_WINDOW_MS = 50_000;
/** An update leaves the disks idle for longer, while it computes or reboots. */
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
  const isBusy = cpuCores >= BUSY_CORES || rateSince(before, { bytes, at: now }) >= BUSY_BYTES_PER_SECOND;
  const busy = isBusy ? { since: before?.busy?.since ?? now, at: now } : before?.busy;
  const disk = diskActivity(before?.disk, listed, detailOf(clusters[current.cluster], current), now);
  return { bytes, at: now, ...(busy === undefined ? {} : { busy }), ...(disk === undefined ? {} : { disk }) };
}

type Counter = Pick<Activity, 'bytes' | 'at'>;

/** In bytes per second. */
function rateSince(before: Counter | undefined, { bytes, at }: Counter): number {
  return before === undefined || at <= before.at ? 0 : ((bytes - before.bytes) / (at - before.at)) * 1000;
}

/** Whether a guest whose disks transfer this many bytes per second may be in the middle of an update. */
export function isUpdateRate(bytesPerSecond: number, detail: GuestDetail | undefined): boolean {
  return (
    bytesPerSecond >=
    (detail?.config.vm?.isWindows === true ? BUSY_BYTES_PER_SECOND : UPDATE_BYTES_PER_SECOND)
  );
}

function diskActivity(
  before: Activity['disk'],
  { diskBytes, diskUsed }: GuestView,
  detail: GuestDetail | undefined,
  now: number,
): Activity['disk'] {
  if (diskBytes === undefined || Math.abs(now - (before?.at ?? -Infinity)) < DISK_WINDOW_MS) return before;
  // What only adds to a container's disk, as a log does, is not counted.
  const counter = { bytes: diskBytes - (diskUsed ?? 0), at: now };
  return { ...counter, busyAt: isUpdateRate(rateSince(before, counter), detail) ? now : before?.busyAt };
}

/** For how much longer (ms) a busy guest is left alone, at most. A service that spins is busy too, hence the limit. */
export function busyGraceLeftMs(
  guest: RebootGrace,
  { activity }: Pick<GuestState, 'activity'>,
  now: number,
): number {
  const busy = activity?.busy;
  // A clock that was set back must not make the wait longer.
  if (busy === undefined || now < busy.since) return 0;
  const isUpdating = now - (activity?.disk?.busyAt ?? -Infinity) < DISK_IDLE_AFTER_MS;
  if (!isUpdating && now - busy.at >= IDLE_AFTER_MS) return 0;
  return Math.max(busy.since + (isUpdating ? updateLimitMs(guest) : guest.rebootGraceMs) - now, 0);
}
