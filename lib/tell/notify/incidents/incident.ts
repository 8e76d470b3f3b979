/** While a guest is down, events and conditions only update its incident. news.ts derives the messages from it. Pure. */

import * as z from 'zod';
import type { Kind } from '../../../model/about.ts';
import { conditionOf, kindOf } from '../../../model/conditions.ts';
import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import { OwnerStep } from '../../../model/owner-step.ts';
import type { State } from '../../../model/state/state.ts';
import { StoredAdvice } from '../../../model/steps/stored.ts';
import { getOwn } from '../../../util/lists.ts';
import { needKeyOf, Notice } from '../facts/notices.ts';
import { isAfter } from '../facts/progress.ts';

/** The last message about an outage that has reached one target. */
const Sent = z.object({
  at: z.number(),
  /** Absent: it has asked for nothing. */
  step: OwnerStep.optional(),
  /** A harmless step, which is repeated during a retry, when no notice has it. */
  next: StoredAdvice.optional(),
  /** Without a step: until when it holds (invariant 17). */
  until: z.number().optional(),
  /** The last message about something else that has asked for a step, and the failed node of that step. */
  other: z.object({ at: z.number(), node: z.string().optional() }).optional(),
  /** The ids of the steps since the owner last acted, oldest first. */
  given: z.array(z.string()),
});
export type Sent = z.infer<typeof Sent>;

export const Incident = z.object({
  /** The notice that the guest is down. */
  cause: Notice.optional(),
  /** The start or the failure of the last operation. */
  event: Notice.optional(),
  /** The condition with a step that the last poll has found. Its time is when that step was first found. */
  asking: Notice.optional(),
  /** A poll has seen the guest as of this time. It is renewed only after a change. */
  polledAt: z.number().optional(),
  /** When a pause or a maintenance last began or ended, or an operation of the owner's ended. */
  answeredAt: z.number().optional(),
  /** When one of the conditions last became due, and when that was as a reminder or with a risk to data. */
  alertedAt: z.number().optional(),
  remindedAt: z.number().optional(),
  /** By target. */
  sent: z.record(z.string(), Sent),
});
export type Incident = z.infer<typeof Incident>;

/** By guest. */
export type Incidents = Record<string, Incident>;

/**
 * What a notice is to the incidents of its guests. `cause`, `event` and `condition` update them, an `end` closes them,
 * and an `aside` waits for that. An `own` notice is sent as it is.
 */
export type Role = 'cause' | 'event' | 'condition' | 'end' | 'aside' | 'own';

const EVENTS: ReadonlySet<string> = new Set<Kind>(['failover-started', 'cancelled', 'no-help', 'failed']);
const ENDS: ReadonlySet<string> = new Set<Kind>([
  'up',
  'up-again',
  'unverified',
  'started',
  'moved',
  'failed-back',
]);
/** These answer the owner, may withdraw a step, or say why an outage gets no other message. */
const OWN: ReadonlySet<string> = new Set<Kind>([
  'request',
  'node-back',
  'not-moved',
  'not-moved-back',
  'maintenance',
  'again',
]);

const OF_OUTAGES: ReadonlySet<string | undefined> = new Set(['container', 'down']);

export function roleOf(notice: Notice): Role {
  const { topic, urgency, about, step } = notice;
  const { kind = '', state, since } = about ?? {};
  if (topic === 'down') return 'cause';
  // The owner may be waiting for the result of their command. After a failure, the next poll may have a better step.
  const hasFailed = step !== undefined && (kind !== 'cancelled' || about?.obstacle !== undefined);
  if (notice.isAnswer === true && !hasFailed) return 'own';
  if (EVENTS.has(kind)) return 'event';
  if (ENDS.has(kind)) return 'end';
  // A node or a cluster that is out of sight is news beyond the guests that its alert names.
  if (conditionOf(needKeyOf(notice) ?? '')?.kind === 'sight') return 'own';
  if (step !== undefined) return 'condition';
  // A finding without advice adds nothing to the outage that its title repeats.
  if (kind === 'down' && notice.next === undefined) return 'aside';
  if (OWN.has(kind) || state === 'resolved' || state === 'ended') return 'own';
  return urgency === 'urgent' && since === undefined ? 'own' : 'aside';
}

/** Whether the notice is no message by itself during an outage. */
export function isDetail({ urgency, next }: Notice): boolean {
  return urgency === 'info' && next === undefined;
}

export function guestsOf({
  container,
  about,
  claims = [],
}: Pick<Notice, 'container' | 'about' | 'claims'>): string[] {
  if (container !== null) return [container];
  const unseen = claims.flatMap(({ condition, subject }) =>
    condition === 'guest-down' ? (subject ?? []) : [],
  );
  return [...new Set([...(about?.guests ?? []), ...unseen])];
}

/** Whether the target reads an outage as one story. Programs, and targets with only some topics, get each event. */
export function readsIncidents({ via, topics }: NotifyTarget): boolean {
  return (
    !isProgram({ via }) &&
    (['down', 'up', 'failover', 'needs-person'] as const).every((t) => topics.includes(t))
  );
}

export function isProgram({ via }: Pick<NotifyTarget, 'via'>): boolean {
  return via.kind === 'webhook' || via.kind === 'exec';
}

export function isHealthy({ containers }: State, guest: string): boolean {
  return getOwn(containers, guest)?.verdict?.kind === 'healthy';
}

/** An outage can also end without a notice, as when the owner stops the guest or removes it from the inventory. */
export function hasEnded({ containers }: State, guest: string): boolean {
  const record = getOwn(containers, guest);
  const { kind, until } = record?.verdict ?? {};
  const isStopped = kind === 'stopped-by-hand' && until === undefined;
  return record === undefined || isStopped || (kind === 'healthy' && !record.down);
}

/** Updates the incidents with a new notice. Returns its role, or `own` if one of its guests has no outage. */
export function applyNotice(incidents: Incidents, notice: Notice, state: State): Role {
  const [role, guests, { at, step }] = [roleOf(notice), guestsOf(notice), notice];
  if (notice.isAnswer === true)
    for (const [guest, incident] of Object.entries(incidents))
      if (isCoveredBy(notice, guest, state)) incident.answeredAt = at;
  // Any alert renews the time in the state, which must not pass for a message of another outbox.
  const condition = kindOf(needKeyOf(notice) ?? '');
  for (const [guest, incident] of Object.entries(incidents))
    if (condition === 'sight' || (guest === notice.container && OF_OUTAGES.has(condition)))
      incident.alertedAt = at;
  if (role === 'end') {
    for (const guest of guests) delete incidents[guest];
    return role;
  }
  const isInOutage = (guest: string): boolean => {
    if (hasEnded(state, guest)) return false;
    if (role === 'cause') return true;
    const { down = false, lastHealthyAt } = getOwn(state.containers, guest) ?? {};
    // The reminder of an urgent alert gives way only to another step.
    if (role === 'aside' && notice.urgency === 'urgent' && notice.about?.since !== undefined)
      return getOwn(incidents, guest)?.asking !== undefined;
    if (role === 'aside') return Object.hasOwn(incidents, guest) || (down && !isHealthy(state, guest));
    // The all-clear is about to follow, and outdates the end of an automatic attempt.
    if (isHealthy(state, guest))
      return role === 'event' && notice.isAnswer !== true && Object.hasOwn(incidents, guest);
    if (role !== 'event') return step !== undefined;
    // The journals of an interrupted run may report an earlier outage.
    return !isAfter(lastHealthyAt, at) && (down || Object.hasOwn(incidents, guest));
  };
  if (guests.length === 0 || !guests.every(isInOutage)) return 'own';
  for (const guest of guests) {
    const incident = (incidents[guest] ??= { sent: {} });
    if (role === 'cause') incident.cause = notice;
    else if (role === 'event' && !isAfter(incident.event?.at, at)) incident.event = notice;
    else if (step !== undefined && needKeyOf(notice) !== undefined) {
      incident.alertedAt = at;
      if (notice.about?.since !== undefined || step.risksData === true) incident.remindedAt = at;
    }
  }
  return role;
}

/** A pause covers all guests, and the maintenance of a node those on it. */
export function isCoveredBy({ container, about }: Notice, guest: string, { containers }: State): boolean {
  if (container !== null) return container === guest;
  const { cluster, node } = getOwn(containers, guest)?.current ?? {};
  return about?.kind === 'paused' || about?.name === `${cluster}/${node}`;
}
