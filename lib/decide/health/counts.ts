/** Counts consecutive failures and successes from verdicts. Pure. */
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import type { Streak } from '../../model/state/streak.ts';
import { recordedManualStop, stoppedCopyKey } from './manual-stop.ts';
import { resetCounts } from '../suspensions.ts';
import { graceLeftMs, isStable, nextStreak } from './grace.ts';
import { startGraceLeftMs } from './start-times.ts';
import { countLifetimeMs } from './poll-rate.ts';
import type { Verdict } from '../../model/decision.ts';
import { MAX_CLOCK_SKEW_MS } from '../../model/state/clock-skew.ts';

interface CountContext {
  /** The container is in maintenance, so its failures don't count. */
  readonly held?: boolean;
  /** How the container fails. Default: it runs. */
  readonly failing?: Streak['kind'];
  /** When the latest runs were, this one not included (epoch ms, see poll-rate.ts). */
  readonly runs?: readonly number[];
}

/**
 * Returns the record after one more run. A count moves at most once in half an interval. Runs that are inconclusive
 * or find the container stopped by hand move nothing. The count starts anew after a clock that went back, or after a
 * gap longer than three intervals and than three runs usually take (poll-rate.ts).
 */
export function updateCounts(
  previous: GuestState,
  verdict: Verdict,
  guest: ProtectedGuest,
  now: number,
  { held = false, failing = 'failing', runs = [] }: CountContext = {},
): GuestState {
  const lastsMs = countLifetimeMs(guest, runs);
  const follows = (at: number | null): boolean =>
    at !== null && now - at >= -MAX_CLOCK_SKEW_MS && now - at <= lastsMs;
  // If the runs were further apart, the service may have answered in between.
  const known = follows(runs.at(-1) ?? previous.countedAt) ? previous.firstFailureAt : null;
  const firstFailureAt = held || isHealthyOrStopped(verdict) ? null : (known ?? now);
  const shown = { ...previous, verdict, firstFailureAt, ...manualStopOf(previous, verdict, now) };
  if (verdict.kind === 'inconclusive' || verdict.kind === 'stopped-by-hand') return shown;
  if (held && verdict.kind === 'unhealthy') return resetCounts(shown);
  const isConsecutive = follows(previous.countedAt);
  if (isConsecutive && now - (previous.countedAt ?? now) < guest.intervalMs / 2) return shown;
  const base = isConsecutive ? shown : resetCounts(shown);
  const kind = verdict.kind === 'healthy' ? 'healthy' : failing;
  const streak = nextStreak(base, kind, now);
  return kind === 'healthy'
    ? countSuccess(base, guest, recoveryStreak(previous, streak), now)
    : countFailure(base, guest, streak, now);
}

/** When the outage ended. The first answer ends it, and a copy may have given that as soon as it was started. */
function recoveryStreak(
  { downSince, verdict, successes, lastHealthyAt }: GuestState,
  streak: Streak,
): Streak {
  if (downSince === null || lastHealthyAt === null || lastHealthyAt < downSince) return streak;
  return successes === 0 && verdict?.kind === 'healthy' ? { ...streak, answeredAt: lastHealthyAt } : streak;
}

/** Whether the container answers, or a person wants it to be down. */
function isHealthyOrStopped(verdict: Verdict): boolean {
  return verdict.kind === 'healthy' || (verdict.kind === 'stopped-by-hand' && verdict.until === undefined);
}

function countSuccess(base: GuestState, guest: ProtectedGuest, streak: Streak, now: number): GuestState {
  const successes = Math.min(base.successes + 1, guest.recoveryThreshold);
  const recovered = successes >= guest.recoveryThreshold && isStable(guest, streak, now);
  return {
    ...base,
    successes,
    failures: 0,
    countedAt: now,
    streak,
    lastHealthyAt: now,
    down: base.down && !recovered,
    downSince: recovered ? null : base.downSince,
    restartedAt: recovered ? null : base.restartedAt,
    undone: recovered ? null : base.undone,
    // The service answers again, so there is nothing left for a person to decide.
    error: recovered && base.error?.whileAlive === true ? null : base.error,
  };
}

function countFailure(base: GuestState, guest: ProtectedGuest, streak: Streak, now: number): GuestState {
  const failures = base.failures + 1;
  const leftMs = Math.max(
    graceLeftMs(guest, streak, now),
    streak.kind === 'failing' ? startGraceLeftMs(guest, base, now) : 0,
  );
  const isDown = failures >= guest.failureThreshold && leftMs === 0;
  const down = base.down || isDown;
  return {
    ...base,
    failures,
    successes: 0,
    countedAt: now,
    streak,
    down,
    downSince: down ? (base.downSince ?? base.firstFailureAt) : null,
  };
}

type ManualStop = Pick<GuestState, 'stoppedByHand' | 'stoppedCopy' | 'stoppedSince' | 'stoppedToldAt'>;

/**
 * The stop by hand to remember. It is kept while the container can't be seen: a node that dies takes its task log
 * along, but not the person's wish.
 */
function manualStopOf(previous: GuestState, verdict: Verdict, now: number): ManualStop {
  const { stoppedByHand, stoppedCopy, stoppedSince, stoppedToldAt, current } = previous;
  if (verdict.kind === 'inconclusive') return { stoppedByHand, stoppedCopy, stoppedSince, stoppedToldAt };
  // A container that stopped with its node was not stopped by hand. Its failures count later.
  if (verdict.kind !== 'stopped-by-hand' || verdict.until !== undefined)
    return { stoppedByHand: null, stoppedCopy: null, stoppedSince: null, stoppedToldAt: null };
  const before = recordedManualStop(previous, current);
  return {
    stoppedByHand: before ?? verdict.reason,
    stoppedCopy: current === null ? null : stoppedCopyKey(current),
    stoppedSince: before === null ? now : (stoppedSince ?? now),
    // People are told of the new verdict at once, so the next reminder counts from now.
    stoppedToldAt: before === null ? now : Math.min(stoppedToldAt ?? now, now),
  };
}

const DAY_MS = 86_400_000;

/** Whether to remind people that the container is stopped by hand. A clock that was set back begins the day anew. */
export function isStopReminderDue(
  { stoppedByHand, stoppedToldAt, verdict }: GuestState,
  now: number,
): boolean {
  if (stoppedByHand === null || stoppedToldAt === null || verdict?.kind !== 'stopped-by-hand') return false;
  return now - stoppedToldAt >= DAY_MS;
}
