/**
 * With `backup.copy.nightly`, and while the other node of a pair is down, ProxWarden backs up a guest each night unless a
 * job does. This decides when. Pure.
 */

import { nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import type { BackupJob } from '../../model/cluster/storage.ts';
import type { Copy } from '../../model/decision.ts';
import { hasSeveralStorages } from '../../model/inventory/backup-storages.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { NightlyRecord, UnsavedRecord } from '../../model/state/nightly.ts';
import type { GuestState, State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, WEEK_MS } from '../../util/units.ts';
import { clustersOf } from '../copies/clusters-and-vmids.ts';
import { accountOf, spareFor } from '../space/account.ts';
import { jobsCovering, writesToBackupStorage } from './job-coverage.ts';
import { jobIntervalMs } from './job-interval.ts';
import { storageOfNode, nodeStoragesOf } from './keepers.ts';

/** `init` gets this long to plan the space of a new guest, and to make its first backup. */
const FIRST_WAIT_MS = 10 * MINUTE_MS;
const RETRY_MS = HOUR_MS;
/** A skipped guest gets its backup this soon after its recovery. */
const SKIP_MS = 10 * MINUTE_MS;
/** After that many failures in a row, a guest is tried once a night. */
const QUICK_ATTEMPTS = 3;
/** A single failure may be a reboot. */
export const QUIET_FAILURES = 1;
/** A backup that stops its guest is not made up for later than this. */
const NIGHT_MS = 5 * HOUR_MS;

/** A node that is away for this long is not just rebooting, and the recovery of its guests has had the disks first. */
const KEEPER_LOST_MS = 30 * MINUTE_MS;

export function isNightly({ mode, backup: { copy } }: ProtectedGuest): boolean {
  return mode === 'protect' && copy?.nightly === true && copy.keep > 0;
}

/** Whether ProxWarden makes the guest's nightly backups now, for either reason. */
export function getsNightlyBackups(guest: ProtectedGuest, record: GuestState | undefined): boolean {
  return isNightly(guest) || (guest.backup.copy === undefined && record?.nightly !== undefined);
}

/** Whether the guest runs on a stand-alone node whose partner is down, and with it probably the storage of its job. */
export function hasLostPartner(
  guest: ProtectedGuest,
  { clusters, at }: Pick<Observation, 'clusters' | 'at'>,
  { containers, lastSeenOnline }: Pick<State, 'containers' | 'lastSeenOnline'>,
): boolean {
  const own = containers[guest.name]?.current?.cluster;
  if (guest.mode !== 'protect' || guest.backup.copy !== undefined || !hasSeveralStorages(guest)) return false;
  return clustersOf(guest, undefined).some(
    (cluster) =>
      cluster !== own &&
      clusters[cluster]?.via === null &&
      Object.entries(lastSeenOnline).every(
        ([key, seenAt]) => !key.startsWith(`${cluster}/`) || at - seenAt >= KEEPER_LOST_MS,
      ),
  );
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
  const own = unsaved.pool ?? storageOfNode(guest, view, current.node);
  const account = accountOf(
    view?.storages.find(({ storage, node }) => storage === own && node === current.node),
  );
  return account !== null && spareFor(account, 'backup') < unsaved.bytes + (unsaved.temporary ?? 0);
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

export function hasHungTonight(unsaved: UnsavedRecord | undefined, now: number): boolean {
  return unsaved?.hasHung === true && nightAround(unsaved.at).since === nightAround(now).since;
}

/** A node that has failed since the guest's archives were listed, and may have had the only ones. */
export function lostKeeper(
  guest: ProtectedGuest,
  view: ClusterView,
  { containers, lastSeenOnline }: Pick<State, 'containers' | 'lastSeenOnline'>,
  now: number,
): string | undefined {
  const listedAt = containers[guest.name]?.nightly?.listedAt ?? 0;
  return nodeStoragesOf(guest, view).find(({ node }) => {
    const lostAt = (lastSeenOnline[nodeKey({ cluster: view.cluster, node })] ?? 0) + KEEPER_LOST_MS;
    return !apiResponds(view, node) && listedAt < lostAt && lostAt <= now;
  })?.node;
}

/** A backup would delay the recovery of a failing guest. But its check may only be outdated, so it skips one night at most. */
export function skipsNight(record: GuestState | undefined, newestAt: number, now: number): boolean {
  if (record?.verdict?.kind !== 'unhealthy') return false;
  const lastNight = nightAround(nightAround(now).since - 1).since;
  return newestAt >= lastNight && (record.downSince ?? record.firstFailureAt ?? now) >= lastNight;
}

export function failedNight(
  { name }: ProtectedGuest,
  { cause, fix = 'fix the cause' }: NightlyRecord,
  at: number,
): UnsavedRecord {
  const command = proxwarden('backup', name);
  return cause === undefined
    ? {
        at,
        text: 'the nightly backup has failed',
        next: advice`run ${command}, which repeats it and shows the cause`,
      }
    : { at, text: cause, next: advice`${fix}, then run ${command}` };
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
  isSkipped = false,
): NightlyStep {
  const { since, until } = nightAround(now);
  if (newestAt >= since) return { record: { dueAt: until, attempts: 0 }, starts: false, hasFailed: false };
  if (isSkipped)
    return { record: { ...before, dueAt: Math.min(now + SKIP_MS, until) }, starts: false, hasFailed: false };
  const { startedAt = -Infinity } = before;
  const failures = newestAt >= startedAt - MINUTE_MS ? 0 : before.attempts;
  // Only `backup.copy.nightly` is a consent to stopping the guest.
  const isTooLate = backup.mode === 'stop' && (backup.copy === undefined || now - since > NIGHT_MS);
  const starts = !isTooLate && (failures < QUICK_ATTEMPTS || startedAt < since);
  const dueAt = Math.min(now + RETRY_MS, until);
  return {
    record: starts ? { dueAt, attempts: failures + 1, startedAt: now } : { ...before, dueAt },
    starts,
    hasFailed: failures > (isTooLate ? 0 : QUIET_FAILURES),
  };
}
