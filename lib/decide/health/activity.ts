/**
 * Recognises a guest that fails its checks while it is working: an update, a migration of its database or a file system
 * check stops the service, and a restart would interrupt it halfway. Pure; times are epoch milliseconds.
 */

import { listedAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Activity } from '../../model/state/activity.ts';
import type { GuestState } from '../../model/state/state.ts';

/** An idle system transfers less. */
export const BUSY_BYTES_PER_SECOND = 500_000;
/** In cores, since one compiler is a small share of a large guest. */
const BUSY_CORES = 0.5;
/** An update has pauses, and a node reports its guests only every ten seconds. */
const IDLE_AFTER_MS = 90_000;

/** Returns the activity updated with one poll; undefined: there is no outage. `record` includes that poll. */
export function updateActivity(
  { activity: before, firstFailureAt, down }: GuestState,
  current: Copy | null,
  { clusters }: Observation,
  now: number,
): Activity | undefined {
  // An outage gets the delay once, even if its service responds briefly.
  if (firstFailureAt === null) return down ? before : undefined;
  const listed = current === null ? undefined : listedAt(clusters[current.cluster], current);
  if (listed?.status !== 'running') return before;
  const { cpuCores = 0, ioBytes: bytes } = listed;
  if (bytes === undefined) return before;
  const rate = before === undefined || now <= before.at ? 0 : (bytes - before.bytes) / (now - before.at);
  const isBusy = cpuCores >= BUSY_CORES || rate * 1000 >= BUSY_BYTES_PER_SECOND;
  const busy = isBusy ? { since: before?.busy?.since ?? now, at: now } : before?.busy;
  return { bytes, at: now, ...(busy === undefined ? {} : { busy }) };
}

/** For how much longer (ms) a busy guest is left alone, at most. A service that spins is busy too, hence the limit. */
export function busyGraceLeftMs(
  { rebootGraceMs }: Pick<ProtectedGuest, 'rebootGraceMs'>,
  { activity }: Pick<GuestState, 'activity'>,
  now: number,
): number {
  const busy = activity?.busy;
  // A clock that was set back must not make the wait longer.
  if (busy === undefined || now < busy.since || now - busy.at >= IDLE_AFTER_MS) return 0;
  return Math.max(busy.since + rebootGraceMs - now, 0);
}
