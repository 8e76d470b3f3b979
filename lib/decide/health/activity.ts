/**
 * Recognises a guest that fails its checks while it is working: an update, a migration of its database or a file system
 * check stops the service, and a restart would interrupt it halfway. Pure; times are epoch milliseconds.
 */

import { detailOfCopy, listedAt } from '../../model/cluster/guest-lookup.ts';
import type { GuestDetail, Observation, GuestView } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { updateLimitMs, type RebootGrace } from '../../model/inventory/update-limit.ts';
import type { Activity } from '../../model/state/activity.ts';
import type { GuestState } from '../../model/state/state.ts';
import { HOUR_MS } from '../../util/units.ts';
import { zfsMountsOf } from './full-disk.ts';
import { isStartedByProxWarden } from './start-times.ts';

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
/** Any system reads and computes for about this long after its start. */
const BOOT_MS = 60_000;
/** With less uptime, a boot or the update itself could make up most of a guest's average. */
const AVERAGE_AFTER_MS = 2 * HOUR_MS;
/** Lagging reports make a steady writer's rate vary by less than this factor. */
const ABOVE_USUAL = 1.5;
const FULL_MEMORY_SHARE = 0.95;

/**
 * The guest's average writes before its outage, in bytes per second. A start resets the counters, so the last average
 * applies until there is a new one.
 */
export function usualWriteRateOf(
  { usualWriteRate, activity, firstFailureAt }: GuestState,
  current: Copy | null,
  observation: Observation,
  now: number,
): number | undefined {
  // A first outage may begin with a crash, so the first average is taken while the guest is healthy.
  const isDue = firstFailureAt === null ? usualWriteRate === undefined : activity === undefined;
  if (current === null || !isDue) return usualWriteRate;
  const bytes = listedAt(observation.clusters[current.cluster], current)?.writtenBytes;
  const startedAt = detailOfCopy(observation, current)?.startedAt ?? now;
  if (bytes === undefined || now - startedAt < AVERAGE_AFTER_MS) return usualWriteRate;
  return Math.round(rateSince({ bytes: 0, at: startedAt }, { bytes, at: now }));
}

/** Returns the activity updated with one poll; undefined: there is no outage. `record` includes that poll. */
export function updateActivity(
  record: GuestState,
  current: Copy | null,
  observation: Observation,
  now: number,
): Activity | undefined {
  const { activity: before, firstFailureAt, down, usualWriteRate } = record;
  // An outage gets the delay once, even if its service responds briefly.
  if (firstFailureAt === null) return down ? before : undefined;
  if (current === null) return before;
  const listed = listedAt(observation.clusters[current.cluster], current);
  if (listed?.status !== 'running') return before;
  const { cpuCores = 0, ioBytes: bytes } = listed;
  if (bytes === undefined) return before;
  const detail = detailOfCopy(observation, current);
  const bootEnd = endOfOwnBoot(record, detail);
  const computes = now >= bootEnd && cpuCores >= BUSY_CORES;
  const transfers =
    (before?.at ?? now) >= bootEnd && rateSince(before, { bytes, at: now }) >= BUSY_BYTES_PER_SECOND;
  const mayWriteUnseen = computes && !isOutOfMemory(listed) && hasUncountedWrites(observation, current);
  const disk = diskActivity(
    before?.disk,
    listed,
    now,
    (rate) => mayWriteUnseen || isUpdateRate(rate, detail, usualWriteRate),
  );
  const isBusy = computes || transfers || disk?.busyAt === now;
  const busy = isBusy ? { since: before?.busy?.since ?? now, at: now } : before?.busy;
  return { bytes, at: now, ...(busy === undefined ? {} : { busy }), ...(disk === undefined ? {} : { disk }) };
}

/** -Infinity: ProxWarden has not started the guest. */
function endOfOwnBoot(record: GuestState, detail: GuestDetail | undefined): number {
  const startedAt = detail?.startedAt;
  return startedAt !== undefined && isStartedByProxWarden(record, startedAt)
    ? startedAt + BOOT_MS
    : -Infinity;
}

/** Linux attributes no writes on ZFS to a container, so only its CPU shows an update. */
function hasUncountedWrites(observation: Observation, copy: Copy): boolean {
  return copy.type !== 'qemu' && zfsMountsOf(observation, copy).length > 0;
}

/** Such a guest keeps its CPU busy with paging. */
function isOutOfMemory({ memUsed, memMax }: GuestView): boolean {
  return (memUsed ?? 0) >= (memMax ?? Infinity) * FULL_MEMORY_SHARE;
}

type Counter = Pick<Activity, 'bytes' | 'at'>;

/** In bytes per second. */
function rateSince(before: Counter | undefined, { bytes, at }: Counter): number {
  return before === undefined || at <= before.at ? 0 : ((bytes - before.bytes) / (at - before.at)) * 1000;
}

/** Whether a guest that writes this many bytes per second may be updating. A recorder always writes its `usualRate`. */
export function isUpdateRate(writeRate: number, detail: GuestDetail | undefined, usualRate = 0): boolean {
  const least = detail?.config.vm?.isWindows === true ? BUSY_BYTES_PER_SECOND : UPDATE_BYTES_PER_SECOND;
  return writeRate >= Math.max(least, usualRate * ABOVE_USUAL);
}

function diskActivity(
  before: Activity['disk'],
  { writtenBytes, diskUsed }: GuestView,
  now: number,
  isUpdating: (writeRate: number) => boolean,
): Activity['disk'] {
  if (writtenBytes === undefined || Math.abs(now - (before?.at ?? -Infinity)) < DISK_WINDOW_MS) return before;
  // What only adds to a container's disk, as a log does, is not counted.
  const counter = { bytes: writtenBytes - (diskUsed ?? 0), at: now };
  return { ...counter, busyAt: isUpdating(rateSince(before, counter)) ? now : before?.busyAt };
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
