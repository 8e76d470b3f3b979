/** Compares queued alerts with the present, so that a late message is true when it arrives. Pure. */

import { isEndedByReturn } from '../../../decide/nodes/recheck-after-return.ts';
import { expectedArrivals } from '../../../decide/times/forecast.ts';
import { nodeKey, parseNodeKey } from '../../../model/cluster/node-key.ts';
import { kindOf } from '../../../model/conditions.ts';
import type { Claim } from '../../../model/items.ts';
import { isLater } from '../../../model/state/clock-skew.ts';
import { subjectsOf } from '../../../model/steps/remedy.ts';
import { getOwn } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import { EARLIER } from '../facts/catalogue.ts';
import { needKeyOf, withNeed, type Notice } from '../facts/notices.ts';
import { isAfter, type Progress } from '../facts/progress.ts';
import { isCancellation } from '../queue/bundling.ts';
import { withOutlook } from './outlook.ts';

/**
 * Keeps the newest alert about each condition, with its current text, or as past. Only a later poll can end a
 * condition; in doubt, an alert stays as it is. So do events.
 */
export function atDelivery(notices: readonly Notice[], present: Progress): Notice[] {
  return notices
    .filter((notice) => !notices.some((other) => supersedes(other, notice)))
    .map((notice) => {
      const { lastRunAt, lastSeenOnline } = present.state;
      const past = asPast(notice, (place) => !isAfter(lastSeenOnline[place], notice.at));
      if (isAnswered(notice, present)) return past;
      if (isOvertakenByReturn(notice, present))
        return notice.about?.kind === 'request'
          ? withoutAdvice(notice)
          : { ...withoutAdvice(notice), title: notice.title, about: notice.about };
      const current = isAlert(notice) && isAfter(lastRunAt, notice.at) ? refresh(notice, present) : notice;
      return current === null ? past : withOutlook(withCurrentJobStep(current, present), present);
    })
    .map((notice) => withoutFalseEnds(notice, present));
}

/**
 * The step replaces a job's whole list of vmids, so an outdated one would drop a guest that has moved since. A move
 * reads the jobs again, but only the next poll renews the alert.
 */
function withCurrentJobStep(notice: Notice, { state }: Progress): Notice {
  if (!isAlert(notice) || kindOf(needKeyOf(notice) ?? '') !== 'jobs') return notice;
  const coverage = getOwn(state.containers, notice.container ?? '')?.coverage;
  return coverage?.problem != null && coverage.at > notice.at
    ? { ...notice, next: coverage.problem }
    : notice;
}

/** A program would take `past` for the end of a condition that lasts for another reason, and gets its own all-clear. */
function withoutFalseEnds(notice: Notice, { state: { needs, containers } }: Progress): Notice {
  const lasts = ({ condition, subject, state }: Claim): boolean =>
    state === 'past' &&
    (condition === 'action-required'
      ? getOwn(containers, subject ?? '')?.down === true
      : condition === 'monitoring-impaired' &&
        needs['sight'] !== undefined &&
        needs['sight'].dormant !== true);
  const claims = notice.claims?.map((claim) =>
    lasts(claim) ? { ...claim, state: 'unknown' as const } : claim,
  );
  return notice.claims?.some(lasts) === true ? { ...notice, claims } : notice;
}

/**
 * An alert without urgency, button or instruction. Its text may contain an instruction too. Events are unchanged.
 * A failover ends the alert about a node, but not its outage, so `isOffline` is asked about each `cluster/node`.
 */
export function asPast(notice: Notice, isOffline: (place: string) => boolean): Notice {
  if (!isAlert(notice)) return notice;
  const { claims, ...earlier } = withoutAdvice(notice);
  // The end of an alert proves nothing about the guests that it could not see.
  const past = claims
    ?.filter(({ state }, index) => index === 0 || state !== 'unknown')
    .map((claim) => ({ ...claim, state: 'past' as const }));
  const outage = claims?.find(
    ({ condition, subject }) => condition === 'node-down' && isOffline(subject ?? ''),
  );
  const silent = (claims ?? []).flatMap(({ condition, subject, state }) =>
    condition === 'guest-down' && state === 'unknown' ? (subject ?? []) : [],
  );
  if (outage?.subject == null)
    return {
      ...earlier,
      text: `This is over.${silent.length === 0 ? '' : ` Unreachable then: ${listed(silent)}.`}`,
      claims: past,
    };
  return {
    ...earlier,
    text: `${parseNodeKey(outage.subject).node} has not returned, but the earlier advice no longer applies.`,
    // The guests may still be down. Their failovers report when they are up.
    claims: [...(past ?? []).filter(({ subject }) => subject === null), outage],
  };
}

function withoutAdvice(notice: Notice): Notice {
  const { next: _next, action: _action, step: _step, ...rest } = notice;
  return {
    ...rest,
    urgency: 'info',
    title: `${EARLIER}${notice.title}`,
    about: notice.about && { ...notice.about, state: 'past' },
  };
}

/** The report of a cancelled failover advises how to continue without a node, which may have returned since. */
function isOvertakenByReturn(notice: Notice, { state }: Progress): boolean {
  const { container, next, at } = notice;
  if (!isCancellation(notice)) return false;
  const current = getOwn(state.containers, container ?? '')?.current;
  const places = [...subjectsOf(next), ...(current == null ? [] : [nodeKey(current)])];
  // The return may also be what has cancelled it.
  return places.some((place) =>
    isAfter(getOwn(state.lastSeenOnline, place), Object.hasOwn(state.silent, place) ? at : at - MINUTE_MS),
  );
}

function isAlert(notice: Notice): boolean {
  const { urgency, topic, action } = notice;
  return urgency !== 'info' && (topic === 'down' || action !== undefined || needKeyOf(notice) !== undefined);
}

function supersedes(newer: Notice, older: Notice): boolean {
  const condition = needKeyOf(older);
  return condition !== undefined && newer.at > older.at && needKeyOf(newer) === condition && isAlert(newer);
}

/** Whether the question about a failed node is settled, because the node has returned or the failover has begun. */
function isAnswered(notice: Notice, { state, running, now }: Progress): boolean {
  const { action, container, at } = notice;
  if (action === undefined) return false;
  const moves = [
    ...running.flatMap((op) => (op.kind === 'failover' ? [[op.container, op.createdAt] as const] : [])),
    ...Object.entries(state.containers).map(([name, guest]) => [name, guest.lastFailoverAt] as const),
  ];
  return (
    (isAfter(state.lastSeenOnline[action.place], at) && !isDownAgain(notice, action.place, state)) ||
    expectedArrivals(running, state).has(container ?? '') ||
    moves.some(([name, movedAt]) => isLater(movedAt, at, now) && name === (container ?? name))
  );
}

/** A node that responded only briefly has not ended its alert, so no other one will be sent. */
function isDownAgain(notice: Notice, place: string, state: Progress['state']): boolean {
  const need = getOwn(state.needs, needKeyOf(notice) ?? '');
  const isAway =
    state.lastRunAt !== null && !isAfter(state.lastSeenOnline[place], state.lastRunAt - MINUTE_MS);
  return need?.dormant !== true && need?.parts?.includes(place) === true && isAway;
}

/** Null: the condition has ended. */
function refresh(notice: Notice, { state }: Progress): Notice | null {
  const key = needKeyOf(notice);
  if (key === undefined) {
    const guest = getOwn(state.containers, notice.container ?? '');
    if (guest?.verdict?.kind === 'healthy') return guest.down ? notice : null;
    // A doubt about the last poll does not explain the outage.
    const isExplained =
      notice.topic === 'down' && guest?.verdict != null && guest.verdict.kind !== 'inconclusive';
    return isExplained ? { ...notice, text: guest.verdict?.reason ?? notice.text } : notice;
  }
  const need = getOwn(state.needs, key);
  if (need === undefined || need.since > notice.at || isEndedByReturn(key, state)) return null;
  // A guest's entry is also dormant after one failed read.
  if (need.dormant === true) return need.container === null ? null : notice;
  return withNeed(notice, need);
}
