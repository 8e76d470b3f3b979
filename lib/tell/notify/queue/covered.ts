/** Decides which notices tell a person nothing new, because another message reports the same. Pure. */

import type { NotifyTarget, Topic } from '../../../model/inventory/notify.ts';
import { sentOf } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { TOLD } from '../../../model/state/told.ts';
import { getOwn } from '../../../util/lists.ts';
import { isFlapping } from '../conditions/flapping.ts';
import { worded, type Notice } from '../facts/notices.ts';
import { guestsOf, isProgram } from '../incidents/incident.ts';

/** A program gets every event. `known`: the keys of earlier notices. */
export function isCovered(
  notice: Notice,
  target: NotifyTarget,
  state: State,
  known: readonly string[],
): boolean {
  const topic = isProgram(target) ? undefined : coveringTopic(notice, state, known);
  return topic !== undefined && target.topics.includes(topic);
}

/** The topic of that other message. */
function coveringTopic(notice: Notice, state: State, known: readonly string[]): Topic | undefined {
  const { topic, container, about } = notice;
  const { kind, endedBy, downSince, name } = about ?? {};
  // The start after a boot ends no outage.
  if (kind === 'started' || (kind === 'failover-started' && downSince !== undefined)) return 'down';
  if (about?.isKnownOutage === true && about.since === undefined && guestsOf(notice).length === 0)
    return 'down';
  if (kind === 'tidied' || endedBy === 'failover' || repeatsArrival(notice, known)) return 'failover';
  if (kind === 'up' && Object.hasOwn(state.told, `${TOLD.handover}${container}`)) return 'up';
  // The end of a pause or a maintenance that has had an alert is reported by the all-clear of that alert.
  const alert = state.needs[kind === 'paused' ? kind : `${kind} ${container ?? name}`];
  if (topic === 'brake' && about?.state === 'ended' && sentOf(alert) !== undefined) return 'needs-person';
  if (endedBy === 'warning' || isFlapping(notice, state)) return 'needs-person';
  // A guest gets no all-clear while the operator must choose between two versions of it.
  return topic === 'up' && hasOpenChoice(state, container) ? 'needs-person' : undefined;
}

function hasOpenChoice({ needs }: State, guest: string | null): boolean {
  return Object.values(needs).some(
    ({ container, about, dormant }) =>
      container === guest && about?.kind === 'two-versions' && dormant !== true,
  );
}

/** Equal for the starts of an outage's failovers, and for its attempts that were cancelled alike. */
export function attemptOf({ key, topic, container, about, text }: Notice): string {
  if (topic === 'up' || about?.downSince === undefined) return key;
  return `${container} ${about.downSince} ${about.kind === 'failover-started' ? 'started' : `called off: ${text}`}`;
}

/** A failover that ends long after its guest was reported up needs a second all-clear only for a warning with a step. */
function repeatsArrival({ key, urgency, about, next }: Notice, known: readonly string[]): boolean {
  const isResult =
    about?.to !== undefined && key.endsWith(' ended') && (urgency === 'info' || next === undefined);
  return isResult && known.includes(key.replace(/ended$/, 'answers'));
}

/** What remains of a notice, given that the return of its node was last reported at `sentAt`. */
export function afterReturn(
  notice: Notice,
  sentAt: number | undefined,
  { containers }: State,
): Notice | null {
  const { about, container, next, at } = notice;
  const movedAt = about?.kind === 'node-back' ? getOwn(containers, container ?? '')?.lastFailoverAt : null;
  const absentAt = about?.absentAt ?? movedAt;
  if (absentAt == null || sentAt === undefined || sentAt < absentAt || sentAt > at) return notice;
  return container === null || about?.kind !== 'node-back' || (about.copy ?? next) === undefined
    ? null
    : { ...notice, ...worded(container, { ...about, kind: 'old-copy-kept', guests: undefined }) };
}
