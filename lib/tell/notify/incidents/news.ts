/** Derives a target's next message from an incident, and records what a delivered message has said. Pure. */

import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import { idOf } from '../../../model/owner-step.ts';
import { sentOf } from '../../../model/state/need.ts';
import { getOwn } from '../../../util/lists.ts';
import { claimsOf } from '../facts/items.ts';
import { asOf, createNotice, HOLD_MS, needKeyOf, withNeed, type Notice } from '../facts/notices.ts';
import { progressText, type Progress } from '../facts/progress.ts';
import {
  guestsOf,
  isHealthy,
  readsIncidents,
  roleOf,
  type Incident,
  type Incidents,
  type Sent,
} from './incident.ts';
import { announcementOf, reasonToSend, stillApplies, type Comparison } from './reason.ts';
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
    hasNodeReturned: (getOwn(progress.state.lastSeenOnline, last?.step?.node ?? '') ?? 0) > (last?.at ?? 0),
    now: progress.now,
  };
}

/**
 * An alert of this outage that this outbox has not seen: a node without quorum has its own, and the outage may be older
 * than an upgrade.
 */
function sentElsewhere(
  { sent, alertedAt = 0 }: Incident,
  guest: string,
  { name }: NotifyTarget,
  { state: { needs, containers } }: Progress,
): Sent | undefined {
  const { firstFailureAt, lastHealthyAt } = getOwn(containers, guest) ?? {};
  const knownAt = Math.max(alertedAt, getOwn(sent, name)?.at ?? 0, lastHealthyAt ?? 0);
  const alerts = ['sight', `container ${guest}`, `down ${guest}`].flatMap((key): Sent[] => {
    const need = getOwn(needs, key);
    const { at = 0, parts } = sentOf(need) ?? {};
    if (need === undefined || at <= knownAt) return [];
    const claims = claimsOf({ key, parts, about: need.about }, 'present');
    const node = claims.find(({ condition }) => condition === 'node-down')?.subject ?? undefined;
    if (key === 'sight') {
      // The alert may have been about a failed node, and have another step by now.
      const isSame = need.step !== undefined && need.step.node === node;
      const step = isSame ? need.step : { cause: key, parts: [key], node, hasCommand: true };
      return guestsOf({ ...need, claims }).includes(guest) ? [{ at, step, given: [] }] : [];
    }
    return need.step !== undefined && at >= (firstFailureAt ?? Infinity)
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
  // The first notice says what ProxWarden is doing, and a flapping guest's `follows` covers its restarts too.
  if (cause !== undefined && reason === 'first')
    return [cause, ...[announcementOf(incident, last) ?? []].flat()];
  const update =
    reason === 'first' ? event : reason === 'overdue' ? undefined : announcementOf(incident, last);
  if (update !== undefined) return [{ ...update, follows: undefined }];
  const text = standing.operation?.steps[0] === undefined ? '' : progressText(standing.operation);
  return [
    {
      ...createNotice(now, 'down', 'warning', guest, { kind: 'still-down' }, text),
      claims: [{ condition: 'guest-down', subject: guest, state: 'present' }],
    },
  ];
}

function stepNotice(
  asking: Notice,
  { incident: { event }, last, now }: Comparison,
  isReminder: boolean,
  { state }: Progress,
): Notice {
  const need = getOwn(state.needs, needKeyOf(asking) ?? '');
  if (need === undefined) return { ...asking, follows: undefined };
  const notice = { ...asOf(withNeed(asking, need), now), follows: undefined };
  const { about } = notice;
  if (isReminder && asking.step?.risksData !== true)
    return {
      ...notice,
      joins: undefined,
      about: about && {
        ...about,
        since: state.containers[notice.container ?? '']?.lastHealthyAt ?? need.since,
      },
    };
  // The title names what has failed since the last message.
  if (event?.about?.kind !== 'failed' || event.at <= (last?.at ?? Infinity) || about?.kind !== 'down')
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
    // A message about something else quotes a step that still applies. So it withdraws one that it neither quotes
    // nor offers as a button.
    const withdraws =
      last?.step !== undefined &&
      standing.asking === undefined &&
      !stillApplies(last, comparison) &&
      !notices.some(({ action }) => action !== undefined && action.place === last.step?.node);
    if (notice === undefined && !withdraws) {
      if (last !== undefined && other !== undefined) incident.sent[target.name] = { ...last, other };
      continue;
    }
    const given = last === undefined || standing.answeredAt > last.at ? [] : last.given;
    const { step, next, remedies = [], about } = notice ?? {};
    const id = idOf(step) ?? '';
    incident.sent[target.name] =
      step === undefined
        ? { at: now, until: Math.max(now + HOLD_MS, about?.dueAt ?? 0), given, other }
        : {
            at: now,
            step,
            next: remedies.length === 0 ? next : undefined,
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
    Object.entries(incidents).map(([guest, { sent }]) => [
      guest,
      Math.max(0, ...Object.values(sent).map(({ until = 0 }) => until)),
    ]),
  );
}

/**
 * By guest: the step that a message with these notices quotes in place of the stored alert. Null: none, because that alert
 * may be outdated.
 */
export function quotedSteps(
  incidents: Incidents,
  target: NotifyTarget,
  notices: readonly Notice[],
  progress: Progress,
): Map<string, Sent | null> {
  const updated = new Set(notices.filter(isUpdate).flatMap(guestsOf));
  return new Map(
    Object.entries(incidents).flatMap(([guest, incident]): [string, Sent | null][] => {
      const comparison = compare(incident, guest, target, progress);
      const { last, standing } = comparison;
      const hasCondition = standing.asking !== undefined && roleOf(standing.asking) !== 'event';
      // The stored alerts are quoted only for a guest without an operation.
      if ((hasCondition && standing.operation === undefined) || isHealthy(progress.state, guest)) return [];
      if (last !== undefined && stillApplies(last, comparison) && !updated.has(guest)) return [[guest, last]];
      return standing.unseenSince === undefined ? [] : [[guest, null]];
    }),
  );
}

/** Whether a queued notice waits for the next step of an incident, since it would quote one that may be outdated. */
export function awaitsStep(
  notice: Notice,
  incidents: Incidents,
  target: NotifyTarget,
  progress: Progress,
): boolean {
  if (notice.urgency === 'urgent' || notice.next !== undefined || notice.about?.kind === 'request')
    return false;
  const soon = Object.entries(incidents).flatMap(([guest, incident]) =>
    reasonToSend(compare(incident, guest, target, progress)) === 'soon' ? guest : [],
  );
  return soon.length > 0 && guestsOf(notice).every((guest) => soon.includes(guest));
}
