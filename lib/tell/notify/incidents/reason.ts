/** Compares an incident with the last message that has reached a target, and says why another is sent. Pure. */

import { asksNothingNew, idOf, type OwnerStep } from '../../../model/owner-step.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { HOLD_MS, needKeyOf, type Notice } from '../facts/notices.ts';
import { isAfter } from '../facts/progress.ts';
import type { Incident, Sent } from './incident.ts';
import type { Standing } from './standing.ts';

/** The least time between two steps. */
export const STEP_GAP_MS = 2 * MINUTE_MS;
/** A node that boots, or a backup, causes a passing obstacle, which is usually over after this time. */
export const SETTLE_MS = 3 * MINUTE_MS;
/** How much later than promised a guest may be expected back without another message. */
export const TOLERANCE_MS = 10 * MINUTE_MS;
/** How long an alarm waits for its step. A restart that has not helped is known after three polls; a slow stop takes longer. */
const AWAITED_MS = { alert: SETTLE_MS, stop: MINUTE_MS, start: SETTLE_MS + 30_000 } as const;

export type Reason =
  /** The target has had no message about this outage, or only about a doubt. */
  | 'first'
  /** The owner has another step to take, or must take the same one again. */
  | 'step'
  /** A node has failed. */
  | 'node'
  /** The step is due for a reminder, or announces a loss of data again. */
  | 'reminder'
  /** The last step no longer applies, and ProxWarden is recovering the guest. */
  | 'withdrawn'
  /** The guest is expected back much later than promised. */
  | 'postponed'
  /** The promised time has passed, and the recovery continues. */
  | 'overdue';

export interface Comparison {
  readonly incident: Incident;
  readonly standing: Standing;
  readonly last: Sent | undefined;
  /** The node that the last step was about has been online since. */
  readonly hasNodeReturned: boolean;
  readonly now: number;
}

/** `soon`: there may be a reason within minutes, so other messages about the guest wait for it. Null: there is no news. */
export function reasonToSend(comparison: Comparison): Reason | 'soon' | null {
  const { incident, standing, last, now } = comparison;
  const { asking, unseenSince, mayWait, awaited } = standing;
  const { cause } = incident;
  if (cause !== undefined && isCauseNews(cause, comparison))
    return mayWait && awaited !== undefined && now - cause.at < AWAITED_MS[awaited] ? 'soon' : 'first';
  // The next poll may have a better step than the failed operation, or none.
  if (mayWait && unseenSince !== undefined && now - unseenSince < SETTLE_MS) return 'soon';
  if (last === undefined) return (asking ?? incident.event) === undefined ? null : 'first';
  return asking?.step === undefined
    ? reasonForPromise(last, comparison)
    : reasonForStep(asking, asking.step, last, comparison);
}

/** The alert about a failed node has named its guests, and an owner who has confirmed that failure knows. */
function isCauseNews({ at }: Notice, { standing, last, hasNodeReturned, now }: Comparison): boolean {
  if (last === undefined) return true;
  const { asking, operation, dueAt, answeredAt } = standing;
  const isKnown = (last.step?.node !== undefined && !hasNodeReturned) || isAfter(answeredAt, now - HOLD_MS);
  return at > last.at && now - at < SETTLE_MS && !isKnown && (asking ?? operation ?? dueAt) === undefined;
}

function reasonForStep(
  asking: Notice,
  step: OwnerStep,
  last: Sent,
  { incident: { remindedAt }, standing: { answeredAt, isPaused, mayWait, operation }, now }: Comparison,
): Reason | 'soon' | null {
  const isWithin = (ms: number, since: number | undefined): boolean =>
    mayWait && since !== undefined && Math.abs(now - since) <= ms;
  const askedAt = last.other?.at ?? (last.step && last.at);
  const afterGap = (reason: Reason): Reason | 'soon' => (isWithin(STEP_GAP_MS, askedAt) ? 'soon' : reason);
  const isNewNode = step.node !== undefined && step.node !== (last.step?.node ?? last.other?.node);
  if (last.step === undefined) return isNewNode || step.risksData === true ? 'step' : afterGap('step');
  if (isNewNode) return 'node';
  if (isAfter(remindedAt, last.at)) return step.risksData === true ? 'reminder' : afterGap('reminder');
  if (step.risksData === true && !asksNothingNew(step, last.step)) return 'step';
  // The owner's own pause is no news.
  if (isPaused) return null;
  // A failed node keeps its alert while the failover that the owner has confirmed is running.
  if (isAfter(answeredAt, last.at) && operation === undefined) return afterGap('step');
  if (asksNothingNew(step, last.step)) return null;
  // Each return of an earlier step must last three times as long as the one before: 3, 9, 27 minutes and so on.
  const returns = last.given.length - new Set(last.given).size;
  const isFirm = step.hasCommand && needKeyOf(asking) !== undefined;
  const settleMs = last.given.includes(idOf(step) ?? '') ? SETTLE_MS * 3 ** returns : isFirm ? 0 : SETTLE_MS;
  return isWithin(settleMs - 1, asking.at) ? null : afterGap('step');
}

/** Without an operation, a guest that stays down gets a condition with a step (conditions/downtime-alerts.ts). */
function reasonForPromise(last: Sent, comparison: Comparison): Reason | null {
  const { incident, standing, hasNodeReturned, now } = comparison;
  const { operation, dueAt, answeredAt, isOutOfSight, isRetrying } = standing;
  if (operation === undefined && dueAt === undefined) return null;
  // The answer to the owner's last action holds as long as any message.
  const answerEnd = answeredAt !== undefined && answeredAt > last.at ? answeredAt + HOLD_MS : undefined;
  const begunAt = operation?.createdAt ?? now;
  if (last.step !== undefined) {
    if (stillApplies(last, comparison)) return null;
    // What has failed before may fail again within seconds.
    if (isRetrying && now - begunAt < MINUTE_MS) return null;
    if (announcementOf(incident, last) !== undefined) return 'withdrawn';
    // The owner knows what their own command does, and the all-clear of a short recovery is soon enough.
    const from = answerEnd !== undefined && !hasNodeReturned ? answerEnd : begunAt + SETTLE_MS;
    return now >= from && !isOutOfSight ? 'withdrawn' : null;
  }
  const { until = last.at } = last;
  if (isAfter(answerEnd, now)) return null;
  if (isAfter(dueAt, Math.max(until + TOLERANCE_MS, now))) return 'postponed';
  // The end of the recovery is awaited, but only briefly if the last message has named no time.
  const expectedAt = dueAt === undefined ? until : dueAt + TOLERANCE_MS;
  const endAt = until > last.at + HOLD_MS ? expectedAt : Math.min(expectedAt, until + SETTLE_MS);
  // The intervals double, so that a slow restore of many hours causes few messages.
  const earliest = Math.max(until, endAt, 2 * last.at - begunAt);
  return now >= earliest && !isOutOfSight ? 'overdue' : null;
}

/** Whether the owner still has to take the last step, although no condition may have it at the moment. */
export function stillApplies(last: Sent, { standing, hasNodeReturned }: Comparison): boolean {
  const { asking, answeredAt, isRetrying } = standing;
  if (last.step === undefined || isAfter(answeredAt, last.at)) return false;
  return asking !== undefined || (isRetrying && !hasNodeReturned);
}

/** The times of a long recovery, if they are newer than the last message. */
export function announcementOf({ event }: Incident, last: Sent | undefined): Notice | undefined {
  const isAnnouncement = event?.about?.kind === 'failover-started' && event.about.dueAt !== undefined;
  return isAnnouncement && isAfter(event.at, last?.at) ? event : undefined;
}
