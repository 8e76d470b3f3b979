/** With `backup.copy.nightly`, ProxWarden backs up a guest each night unless a job does. This decides when. Pure. */

import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupJob } from '../../model/cluster/storage.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { NightlyRecord } from '../../model/state/nightly.ts';
import type { GuestState } from '../../model/state/state.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, WEEK_MS } from '../../util/units.ts';
import { floorOf } from './archive-space.ts';
import { jobsCovering, writesToBackupStorage } from './job-coverage.ts';
import { jobIntervalMs } from './job-interval.ts';
import { storageOfNode } from './keepers.ts';

/** `init` gets this long to plan the space of a new guest, and to make its first backup. */
const FIRST_WAIT_MS = 10 * MINUTE_MS;
const RETRY_MS = HOUR_MS;
/** After that many failures in a row, a guest is tried once a night. */
const QUICK_ATTEMPTS = 3;
/** A single failure may be a reboot. */
const QUIET_FAILURES = 1;
/** A backup that stops its guest is not made up for later than this. */
const NIGHT_MS = 5 * HOUR_MS;

export function isNightly({ mode, backup: { copy } }: ProtectedGuest): boolean {
  return mode === 'protect' && copy?.nightly === true && copy.keep > 0;
}

/** The jobs that make nightly backups unnecessary: they run often enough, and their backups reach another node. */
export function protectingJobs(
  guest: ProtectedGuest,
  copy: Pick<Copy, 'cluster' | 'node' | 'vmid'>,
  jobs: readonly BackupJob[],
  { storages }: Pick<ClusterView, 'storages'>,
): BackupJob[] {
  const failsWithNode = (id: string | null): boolean =>
    storages.some(({ storage, shared, host }) => storage === id && shared && host === nodeKey(copy));
  return jobsCovering(copy, jobs).filter(
    (job) =>
      writesToBackupStorage(job, guest, copy.cluster) &&
      !failsWithNode(job.storage) &&
      jobIntervalMs(job) <= guest.backup.maxAgeMs,
  );
}

/** Whether the last backup lacked space that the node still lacks. It is tried again weekly, since a guest may shrink. */
export function isKnownNotToFit(
  guest: ProtectedGuest,
  { current, unsaved }: Pick<GuestState, 'current' | 'unsaved'>,
  view: ClusterView | undefined,
  now: number,
): boolean {
  if (current === null || unsaved?.bytes === undefined || Math.abs(now - unsaved.at) >= WEEK_MS) return false;
  const own = storageOfNode(guest, view, current.node);
  const { total = null, used = null } = view?.storages.find(({ storage }) => storage === own) ?? {};
  const need = unsaved.bytes + (unsaved.temporary ?? 0);
  return total !== null && used !== null && total - used - floorOf({ total, used }, 'backup') < need;
}

/** The last 00:30 in local time, and the next one. That time exists on each day, also with daylight saving time. */
export function nightAround(now: number): { readonly since: number; readonly until: number } {
  const onDay = (offset: number): number => {
    const date = new Date(now);
    date.setDate(date.getDate() + offset);
    return date.setHours(0, 30, 0, 0);
  };
  const offset = onDay(0) <= now ? 0 : -1;
  return { since: onDay(offset), until: onDay(offset + 1) };
}

export function firstRecord(now: number): NightlyRecord {
  return { dueAt: now + FIRST_WAIT_MS, attempts: 0 };
}

/** A time in the far future means that the clock was set back. */
export function isDue({ dueAt }: NightlyRecord, now: number): boolean {
  return now >= dueAt || dueAt - now > DAY_MS + HOUR_MS;
}

export interface NightlyStep {
  readonly record: NightlyRecord;
  readonly starts: boolean;
  /** The earlier attempts have left no backup, and the owner is to be alerted. */
  readonly hasFailed: boolean;
}

/** `newestAt`: when the copy's newest backup was started; Infinity: a job takes care of it. */
export function nightlyStep(
  { backup }: ProtectedGuest,
  before: NightlyRecord,
  newestAt: number,
  now: number,
): NightlyStep {
  const { since, until } = nightAround(now);
  if (newestAt >= since) return { record: { dueAt: until, attempts: 0 }, starts: false, hasFailed: false };
  const { startedAt = -Infinity } = before;
  const failures = newestAt >= startedAt - MINUTE_MS ? 0 : before.attempts;
  const isTooLate = backup.mode === 'stop' && now - since > NIGHT_MS;
  const starts = !isTooLate && (failures < QUICK_ATTEMPTS || startedAt < since);
  const dueAt = Math.min(now + RETRY_MS, until);
  return {
    record: starts ? { dueAt, attempts: failures + 1, startedAt: now } : { ...before, dueAt },
    starts,
    hasFailed: failures > (isTooLate ? 0 : QUIET_FAILURES),
  };
}
