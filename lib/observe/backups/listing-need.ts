/** Chooses the failing guests whose backups a poll lists. A listing may take 30 s, and occupies an API worker. */

import type { Assessment } from '../../decide/decision-input.ts';
import { graceLeftMs } from '../../decide/health/grace.ts';
import { sickNodeOf } from '../../decide/health/sick-node.ts';
import { isInBackup } from '../../decide/health/verdict.ts';
import { startError } from '../../decide/in-place/in-place.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import { vmidOfVolid } from '../../model/cluster/volid.ts';
import type { Copy } from '../../model/decision.ts';
import { mayRestart } from '../../model/inventory/consent.ts';
import type { GuestState } from '../../model/state/state.ts';
import { DeadlineError, withDeadline } from '../../util/clock.ts';
import type { ObserveInput } from '../input.ts';
import { withDueBackups } from './due-backups.ts';

/** A grace period that ends this soon may be over when the poll decides. */
const POLL_MS = 20_000;
/** How long a start in place waits for a listing. */
const BESIDE_START_MS = 5_000;
/** A start that is blocked postpones the others only this long after its grace period. */
const MAX_POSTPONE_MS = 180_000;

/** Lists the backups of those `due` guests that need them. A failed node's guests are never postponed. */
export async function withNeededBackups(
  input: ObserveInput,
  observation: Observation,
  due: readonly Assessment[],
  all: readonly Assessment[],
): Promise<Observation> {
  const needing = due.filter((each) => needsBackups(each, observation, input));
  const guests = due.flatMap((each) =>
    needing.includes(each) || lacksProtection(each, observation, input) ? each.guest : [],
  );
  const isUrgent =
    input.focus === undefined &&
    all.some((each) => !needing.includes(each) && startsSoon(each, observation, input));
  if (
    (!isUrgent && needing.length > 0) ||
    guests.length === 0 ||
    !needing.every((each) => isOnOnlineNode(each, observation))
  )
    return withDueBackups(input, observation, guests);
  try {
    return await withDeadline(input.runtime.clock, BESIDE_START_MS, input.signal, (signal) =>
      withDueBackups({ ...input, signal }, observation, guests),
    );
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
    return { ...observation, postponed: needing.map(({ guest }) => guest.name) };
  }
}

/** Whether the guest is down or about to be, and its last backup from before the outage may be unprotected. */
function lacksProtection(
  { guest, copies }: Assessment,
  observation: Observation,
  { state, busy, runtime }: ObserveInput,
): boolean {
  const record = state.containers[guest.name];
  if (guest.mode !== 'protect' || record === undefined || busy?.has(guest.name) === true) return false;
  if (hasBackupEnded(record, copies.current, observation)) return true;
  const isProtected =
    record.kept?.some(({ suspectedAt, volid }) =>
      record.down ? vmidOfVolid(volid) === copies.current?.vmid : suspectedAt !== undefined,
    ) === true;
  return !isProtected && graceLeftMs(guest, record.streak, runtime.clock.now()) <= POLL_MS;
}

/** Whether a backup has ended since the last poll. It may have begun before the outage, and is listed only now. */
function hasBackupEnded({ verdict }: GuestState, current: Copy | null, observation: Observation): boolean {
  return verdict?.isInBackup === true && current !== null && !isInBackup(observation, current);
}

function startsSoon(assessment: Assessment, observation: Observation, { state }: ObserveInput): boolean {
  const [{ guest, verdict, copies }, { at }] = [assessment, observation];
  const record = state.containers[guest.name];
  if (verdict.kind === 'healthy' || !mayRestart(guest.failover) || record?.restartedAt !== null) return false;
  if (
    record.down ||
    record.stoppedByHand !== null ||
    at - (record.lastHealthyAt ?? 0) > guest.serviceGraceMs + MAX_POSTPONE_MS
  )
    return false;
  return (
    (copies.current !== null && detailOfCopy(observation, copies.current)?.status === 'stopped') ||
    graceLeftMs(guest, record.streak, at) <= POLL_MS
  );
}

function isOnOnlineNode({ copies: { current } }: Assessment, { clusters }: Observation): boolean {
  const node = clusters[current?.cluster ?? '']?.nodes.find(({ name }) => name === current?.node);
  return node?.online === true && node.apiAnswers === true;
}

/** Whether the decision on a guest that has reached its failure threshold, or the protection of its backup, needs them. */
function needsBackups(
  assessment: Assessment,
  observation: Observation,
  { state, focus, busy, runtime }: ObserveInput,
): boolean {
  const [{ guest }, { current }] = [assessment, assessment.copies];
  if (busy?.has(guest.name) === true) return false;
  const record = state.containers[guest.name];
  if (focus !== undefined || record === undefined || current === null) return true;
  if (!isOnOnlineNode(assessment, observation)) return true;
  if (outdatedCopy(observation, current) !== undefined) return true;
  if (guest.mode !== 'protect') return false;
  const { failover } = guest;
  const restartsNext = mayRestart(failover) && failover.restart > 0 && record.restartedAt === null;
  // No restart waits for this listing, and no move would repeat it.
  if (!failover.auto && !restartsNext && hasBackupEnded(record, current, observation)) return true;
  const now = runtime.clock.now();
  const staysInPlace = !failover.auto || restartsNext;
  // The advice to leave a sick node names the data loss.
  const mayBeNode =
    (!failover.auto && startError(detailOfCopy(observation, current)) !== null) ||
    detailOfCopy(observation, current)?.isHung === true ||
    sickNodeOf(guest.name, { state, now }, { maxAgeMs: Infinity }) !== null ||
    Object.values(state.containers).some(
      ({ stopFailed, backupFailed }) =>
        Math.max(stopFailed?.at ?? 0, backupFailed?.at ?? 0) >= (record.downSince ?? now),
    );
  if (record.down) return record.kept === undefined || mayBeNode || (!staysInPlace && record.error === null);
  return (mayBeNode || !staysInPlace) && graceLeftMs(guest, record.streak, now) <= POLL_MS;
}
