/** Builds the notices for the events of a run. Pure. */

import { outageText } from '../../../decide/times/cost.ts';
import type { About } from '../../../model/about.ts';
import { conditionOf } from '../../../model/conditions.ts';
import type { Event } from '../../../model/events.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { advice } from '../../../util/advice.ts';
import { formatMoment } from '../../../util/units.ts';
import { createNotice, failbackAdvice, type Notice, type Urgency } from '../facts/notices.ts';
import { answersNotice, endedNotice, startedNotice } from './operation-notices.ts';

/** The notice for an event, or null if it needs none. `at` is in epoch ms. */
export function noticeOf(event: Event, at: number): Notice | null {
  switch (event.kind) {
    case 'availability': {
      const { container, down, reason, since, lastedMs, uncountedMs, failedOver } = event;
      const kind = event.isDenied === true ? 'denied' : event.isUnproven === true ? 'unproven' : 'down';
      if (down)
        return {
          ...createNotice(at, 'down', 'urgent', container, { kind, ...withoutChecks(event) }, reason),
          claims: [{ condition: 'guest-down', subject: container, state: 'present' }],
        };
      const downSince = since === null ? undefined : since - (uncountedMs ?? 0);
      const from = downSince === undefined ? '' : ` (from ${formatMoment(downSince, at)})`;
      const text = lastedMs === null ? '' : `Downtime: ${outageText(lastedMs, uncountedMs)}${from}.`;
      const downtime =
        lastedMs === null
          ? {}
          : {
              downMs: lastedMs + (uncountedMs ?? 0),
              downSince,
              isUpTo: uncountedMs !== undefined,
              omitted: [text],
            };
      const endedBy = failedOver === true ? 'failover' : undefined;
      return {
        ...createNotice(
          at,
          'up',
          'info',
          container,
          { kind: 'up', state: 'resolved', endedBy, ...downtime },
          text,
        ),
        claims: [{ condition: 'guest-down', subject: container, state: 'resolved' }],
      };
    }
    case 'operation-started':
      return event.of === 'failover' && event.byHand !== true
        ? startedNotice({ ...event, text: event.what }, at)
        : null;
    case 'operation-ended':
      return endedNotice(event, at);
    case 'answers':
      return answersNotice(event, at);
    case 'reconciled':
      return event[INTERNAL]?.isQuiet === true ? null : reconciledNotice(event, at);
    case 'brake':
      return { ...suspensionNotice(event, at), isAnswer: true };
    case 'note':
      return noteNotice(event, at);
    case 'counted':
    case 'verdict':
    case 'decision':
    case 'operation-resumed':
    case 'step-started':
    case 'step-progress':
    case 'step-done':
    case 'step-failed':
      return null;
  }
}

/** The checks of an offline node's guests all fail alike, so a message names only the node. */
function withoutChecks({
  reason,
  [INTERNAL]: more,
}: Extract<Event, { kind: 'availability' }>): Pick<About, 'omitted'> {
  const checks = reason.indexOf('; ');
  return more?.isNodeOffline === true && checks !== -1 ? { omitted: [reason.slice(checks)] } : {};
}

function suspensionNotice(
  { container, text, [INTERNAL]: change }: Extract<Event, { kind: 'brake' }>,
  at: number,
): Notice {
  const { kind, name } = conditionOf(change?.key ?? '') ?? {};
  const state = change?.isOver === true ? 'ended' : undefined;
  return kind === undefined
    ? createNotice(at, 'brake', 'info', container, text, '')
    : createNotice(
        at,
        'brake',
        'info',
        container,
        { kind, name: container === null ? name : undefined, state },
        text,
      );
}

function noteNotice(note: Extract<Event, { kind: 'note' }>, at: number): Notice | null {
  const { title, container, text, level, urgent = false, [INTERNAL]: more } = note;
  const subject = more?.about ?? title;
  if (subject === undefined) return null;
  const topic = title === undefined ? 'failover' : 'returned';
  const isUrgent = urgent && more?.isHarmless !== true;
  const urgency = isUrgent ? 'urgent' : urgent || level === 'warn' ? 'warning' : 'info';
  return {
    ...createNotice(at, urgent ? 'needs-person' : topic, urgency, container, subject, text),
    next: note.next,
    ...(more?.about?.guests === undefined
      ? {}
      : { claims: claimsOfMove(more.about.kind, more.about.guests) }),
  };
}

function claimsOfMove(kind: string, guests: readonly string[]): NonNullable<Notice['claims']> {
  const condition = kind === 'failover-started' ? kind : 'failover-cancelled';
  return guests.map((subject) => ({ condition, subject, state: 'event' }));
}

/** Names no guest, so that a message states it once for all guests of the node. */
const STILL_LISTED = 'Proxmox VE still lists the guests of its old installation';

function reconciledNotice(
  { container, text, oldCopy, [INTERNAL]: more }: Extract<Event, { kind: 'reconciled' }>,
  at: number,
): Notice {
  const notice = (urgency: Urgency, about: About, details: string): Notice =>
    createNotice(at, 'returned', urgency, container, about, details);
  if (oldCopy === undefined)
    return notice('info', { kind: more?.isTidying === true ? 'tidied' : 'corrected' }, `done: ${text}`);
  const { label, node, epoch, wasAway, wasRunning, isAtHome, hasLostChanges, isNeeded = false } = oldCopy;
  const next =
    oldCopy.isReplaced === true
      ? advice`${node} seems to be a new installation; run ${proxwarden('init')}, which asks before it changes anything`
      : failbackAdvice(proxwarden('failback', container));
  const step = wasAway && ((isAtHome && !isNeeded) || oldCopy.isReplaced === true) ? { next } : {};
  const old = `the old copy (${label} on ${node})`;
  if (wasRunning)
    return {
      ...notice('warning', { kind: 'old-copy-stopped' }, `${old} was running and has been stopped`),
      ...step,
    };
  const about: About = wasAway ? { kind: 'node-back', name: node } : { kind: 'old-copy-kept' };
  return {
    ...(oldCopy.isReplaced === true
      ? notice('info', { ...about, guests: wasAway ? [] : undefined }, STILL_LISTED)
      : notice(
          'info',
          wasAway && isNeeded
            ? { ...about, guests: [] }
            : { ...about, copy: label, hasLostChanges, failbackMs: oldCopy.failbackMs ?? undefined },
          wasAway ? '' : `it is ${label} on ${node}`,
        )),
    ...step,
    // Several hosts may find the old copy in the same second.
    ...(wasAway ? { key: `${container} ${label} ${epoch} returned` } : {}),
  };
}
