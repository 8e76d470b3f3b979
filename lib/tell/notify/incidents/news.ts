/** Derives a target's next message from an incident, and records what a delivered message has said. Pure. */

import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import { asksNothingNew, idOf } from '../../../model/owner-step.ts';
import { sentOf } from '../../../model/state/need.ts';
import { isHarmful } from '../../../model/steps/remedy.ts';
import { getOwn } from '../../../util/lists.ts';
import { claimsOf } from '../facts/items.ts';
import { asOf, createNotice, HOLD_MS, needKeyOf, withNeed, type Notice } from '../facts/notices.ts';
import { isAfter, latest, progressText, type Progress } from '../facts/progress.ts';
import {
  guestsOf,
  isHealthy,
  isProgram,
  readsIncidents,
  roleOf,
  type Incident,
  type Incidents,
  type Sent,
} from './incident.ts';
import { announcementOf, reasonToSend, STEP_GAP_MS, stillApplies, type Comparison } from './reason.ts';
import { standingOf } from './standing.ts';

const GIVEN_MAX = 20;

export function compare(
  incident: Incident,
  guest: string,
  target: NotifyTarget,
  progress: Progress,
): Comparison {
  const last = sentElsewhere(incident, guest, target, progress) ?? getOwn(incident.sent, target.name);
  const standing = standingOf(incident, guest, progress);
  // The other targets have had each event already.
  const hasEvent = standing.asking !== undefined && roleOf(standing.asking) === 'event';
  return {
    incident: readsIncidents(target) ? incident : { ...incident, cause: undefined, event: undefined },
    standing: readsIncidents(target) || !hasEvent ? standing : { ...standing, asking: undefined },
    last,
    hasNodeReturned: isAfter(getOwn(progress.state.lastSeenOnline, last?.step?.node ?? ''), last?.at),
    now: progress.now,
  };
}

/**
 * An alert of this outage that this outbox has not seen: a node without quorum has its own, and the outage may be older
 * than an upgrade.
 */
function sentElsewhere(
  { sent, alertedAt }: Incident,
  guest: string,
  { name }: NotifyTarget,
  { state: { needs, containers } }: Progress,
): Sent | undefined {
  const { firstFailureAt, lastHealthyAt } = getOwn(containers, guest) ?? {};
  const knownAt = latest(alertedAt, getOwn(sent, name)?.at, lastHealthyAt);
  const alerts = ['sight', `container ${guest}`, `down ${guest}`].flatMap((key): Sent[] => {
    const need = getOwn(needs, key);
    const { at, parts } = sentOf(need) ?? {};
    if (need === undefined || at === undefined || !isAfter(at, knownAt)) return [];
    const claims = claimsOf({ key, parts, about: need.about }, 'present');
    const node = claims.find(({ condition }) => condition === 'node-down')?.subject ?? undefined;
    if (key === 'sight') {
      // The alert may have been about a failed node, and have another step by now.
      const isSame = need.step !== undefined && need.step.node === node;
      const step = isSame ? need.step : { cause: key, parts: [key], node, hasCommand: true };
      // One that does not name the guest has still buried its step.
      const isNewest =
        guestsOf({ ...need, claims }).includes(guest) || getOwn(sent, name)?.step !== undefined;
      return isNewest ? [{ at, step, given: [] }] : [];
    }
    return need.step !== undefined && firstFailureAt != null && at >= firstFailureAt
      ? [{ at, step: need.step, given: [] }]
      : [];
  });
  return alerts.toSorted((a, b) => b.at - a.at)[0];
}

/** The notices of the next message; none if there is no news. */
export function newsOf(
  comparison: Comparison,
  guest: string,
  target: NotifyTarget,
  progress: Progress,
): Notice[] | 'soon' {
  const { incident, standing, last, now } = comparison;
  const reason = reasonToSend(comparison);
  if (reason === null || reason === 'soon') return reason ?? [];
  const { cause, event } = incident;
  const causes = reason === 'first' && cause !== undefined ? [cause] : [];
  // A guest that passes its checks again needs no step, and its all-clear follows.
  if (isHealthy(progress.state, guest)) return causes;
  if (standing.asking !== undefined)
    return [...causes, stepNotice(standing.asking, comparison, reason === 'reminder', progress)];
  if (!readsIncidents(target)) return [];
  // The first notice says what ProxWarden is doing.
  if (cause !== undefined && reason === 'first')
    return [cause, ...[announcementOf(incident, last) ?? []].flat()];
  const update =
    reason === 'first' ? event : reason === 'overdue' ? undefined : announcementOf(incident, last);
  if (update !== undefined) return [update];
  const text = standing.operation?.steps[0] === undefined ? '' : progressText(standing.operation);
  return [stillDown(guest, text, now)];
}

function stillDown(guest: string, text: string, now: number): Notice {
  return {
    ...createNotice(now, 'down', 'warning', guest, { kind: 'still-down' }, text),
    claims: [{ condition: 'guest-down', subject: guest, state: 'present' }],
  };
}

/** The open steps that a message with these notices would bury. A step that the target knows is no new alarm. */
export function buriedSteps(
  notices: readonly Notice[],
  incidents: Incidents,
  target: NotifyTarget,
  progress: Progress,
): Notice[] {
  const { state, now } = progress;
  if (!repeatsSteps(target) || notices.some(({ about }) => about?.kind === 'request')) return [];
  const updated = new Set(notices.filter(isUpdate).flatMap(guestsOf));
  const steps = Object.entries(incidents).flatMap(([guest, incident]): Notice[] => {
    const comparison = compare(incident, guest, target, progress);
    const { last, standing, hasNodeReturned } = comparison;
    const { asking, operation, dueAt, unseenSince } = standing;
    if (updated.has(guest) || isHealthy(state, guest)) return [];
    if (asking?.step === undefined || unseenSince !== undefined)
      return last?.next !== undefined && stillApplies(last, comparison)
        ? [{ ...stillDown(guest, '', now), step: last.step, next: last.next }]
        : [];
    const { step, next, text } = asking;
    // The return of the node, or its failover, has answered the question.
    if (step.node !== undefined && (hasNodeReturned || (operation ?? dueAt) !== undefined)) return [];
    const key = needKeyOf(asking);
    const need = getOwn(state.needs, key ?? '');
    if (key !== undefined && (need === undefined || need.dormant === true)) return [];
    const notice = stepNotice(asking, comparison, false, progress);
    if (!standing.isPaused && (last?.step === undefined || !asksNothingNew(step, last.step))) return [notice];
    // A failed operation is reported once.
    if (key === undefined) return [{ ...stillDown(guest, text, now), step, next }];
    return [{ ...notice, urgency: 'warning' }];
  });
  // The guests of one alert share its notice.
  return [...new Map(steps.map((notice) => [notice.key, notice])).values()];
}

export function repeatsSteps(target: NotifyTarget): boolean {
  return !isProgram(target) && target.topics.includes('needs-person');
}

function stepNotice(
  asking: Notice,
  { incident: { event }, last, now }: Comparison,
  isReminder: boolean,
  { state }: Progress,
): Notice {
  const need = getOwn(state.needs, needKeyOf(asking) ?? '');
  if (need === undefined) return asking;
  const notice = asOf(withNeed(asking, need), now);
  const { about } = notice;
  if (isReminder && asking.step?.risksData !== true)
    return {
      ...notice,
      about: about && {
        ...about,
        since: state.containers[notice.container ?? '']?.lastHealthyAt ?? need.since,
      },
    };
  // The title names what has failed since the last message.
  if (event?.about?.kind !== 'failed' || last === undefined || event.at <= last.at || about?.kind !== 'down')
    return notice;
  return { ...notice, title: event.title, about: event.about };
}

/** Records a message that has reached the target. `notices`: as they were delivered. */
export function recordMessage(
  incidents: Incidents,
  target: NotifyTarget,
  notices: readonly Notice[],
  progress: Progress,
): void {
  const { state, now } = progress;
  const said = new Map<string, Notice>();
  for (const notice of notices.filter(isUpdate))
    for (const guest of guestsOf(notice))
      if (!isHealthy(state, guest) && (notice.step !== undefined || said.get(guest)?.step === undefined))
        said.set(guest, notice);
  const asking = notices.find(({ next }) => next !== undefined);
  const other = asking && { at: now, node: asking.step?.node };
  for (const guest of new Set([...Object.keys(incidents), ...said.keys()])) {
    const incident = (incidents[guest] ??= { sent: {} });
    const comparison = compare(incident, guest, target, progress);
    const [{ last, standing }, notice] = [comparison, said.get(guest)];
    // A message withdraws a step that it neither repeats nor offers as a button.
    const withdraws =
      last?.step !== undefined &&
      standing.asking === undefined &&
      !stillApplies(last, comparison) &&
      !notices.some(({ action }) => action !== undefined && action.place === last.step?.node);
    if (notice === undefined && !withdraws) {
      if (last !== undefined && other !== undefined) incident.sent[target.name] = { ...last, other };
      continue;
    }
    const given = last === undefined || isAfter(standing.answeredAt, last.at) ? [] : last.given;
    const { step, next, about } = notice ?? {};
    const id = idOf(step) ?? '';
    incident.sent[target.name] =
      step === undefined
        ? { at: now, until: latest(now + HOLD_MS, about?.dueAt), given, other }
        : {
            at: now,
            step,
            next: isHarmful(next) ? undefined : next,
            given: id === given.at(-1) ? given : [...given, id].slice(-GIVEN_MAX),
          };
  }
}

function isUpdate(notice: Notice): boolean {
  const role = roleOf(notice);
  return (
    notice.about?.state !== 'past' && (role === 'cause' || role === 'event' || notice.step !== undefined)
  );
}

/** By guest: until when its last message holds that has asked for nothing. */
export function promisedTimes(incidents: Incidents): Record<string, number> {
  return Object.fromEntries(
    Object.entries(incidents).flatMap(([guest, { sent }]) => {
      const until = latest(...Object.values(sent).map((each) => each.until));
      return until === undefined ? [] : [[guest, until]];
    }),
  );
}

/** Whether a queued notice waits. It would repeat a step that is about to change, or add its own to one just sent. */
export function awaitsStep(
  notice: Notice,
  incidents: Incidents,
  target: NotifyTarget,
  progress: Progress,
): boolean {
  const { urgency, about, step, next } = notice;
  if (urgency === 'urgent' || about?.kind === 'request' || step !== undefined) return false;
  return Object.entries(incidents).some(([guest, incident]) => {
    const comparison = compare(incident, guest, target, progress);
    const { last, standing, now } = comparison;
    // The news of a guest that is up waits for no other guest.
    if (next === undefined)
      return (
        reasonToSend(comparison) === 'soon' &&
        guestsOf(notice).every((each) => Object.hasOwn(incidents, each))
      );
    const isJustSent = last !== undefined && Math.abs(now - last.at) <= STEP_GAP_MS;
    return repeatsSteps(target) && standing.mayWait && isJustSent && stillApplies(last, comparison);
  });
}
