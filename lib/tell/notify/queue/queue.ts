/** The content of the outbox, and how notices and incidents fill its queue. Pure. */

import * as z from 'zod';
import { kindOf } from '../../../model/conditions.ts';
import type { NotifyTarget } from '../../../model/inventory/notify.ts';
import { idOf } from '../../../model/owner-step.ts';
import { isLater } from '../../../model/state/clock-skew.ts';
import { getOwn, groupBy } from '../../../util/lists.ts';
import { HOUR_MS } from '../../../util/units.ts';
import { isFlapping } from '../conditions/flapping.ts';
import { asOf, HOLD_MS, needKeyOf, nodeIn, Notice, withNeed } from '../facts/notices.ts';
import type { Progress } from '../facts/progress.ts';
import {
  applyNotice,
  guestsOf,
  hasEnded,
  Incident,
  isDetail,
  isHealthy,
  isProgram,
  readsIncidents,
} from '../incidents/incident.ts';
import { compare, newsOf } from '../incidents/news.ts';
import { afterReturn, attemptOf, isCovered } from './covered.ts';
import { SentTitles } from './rationing.ts';

/** The queue limit per target. Beyond it the oldest messages are dropped, the least urgent first. */
const MAX_QUEUED = 100;
const MAX_KEYS = 400;
const MAX_ENTRIES = 10_000;
/** How long an outage may hold back another alert. A gap in the backups must be named within a day (invariant 24). */
const MAX_HELD_MS = 12 * HOUR_MS;

const Entry = z.object({
  target: z.string(),
  notice: Notice,
  attempts: z.number().int(),
  /** The earliest time of the next attempt. During delivery: when the claim expires. */
  notBefore: z.number(),
  /** Why the last attempt failed; null if there was none. */
  failure: z.string().nullable(),
  /** It was derived from an incident, whose next update replaces it. */
  isDerived: z.literal(true).optional(),
  /** The hosts that have tried. */
  triedOn: z.array(z.string()).optional(),
  /** By host: when its Postfix accepted the message, which it has yet to deliver. */
  mailedAt: z.record(z.string(), z.number()).optional(),
  /** Why another target of Proxmox VE did not get the message that waits there. */
  failedBesideMail: z.string().optional(),
  /** The digests of the parts of its message that have arrived (continued.ts), or the recipients of its mail. */
  delivered: z.array(z.string()).optional(),
});
export type OutboxEntry = z.infer<typeof Entry>;

// Counted first: the errors of 300,000 invalid entries would fill the memory.
const Entries = z.array(z.unknown()).max(MAX_ENTRIES).pipe(z.array(Entry));

export const Outbox = z.object({
  version: z.literal(1),
  waiting: Entries,
  /** The asides of open incidents, which follow after their all-clear. */
  held: Entries.default([]),
  incidents: z.record(z.string(), Incident).default({}),
  /** Keys of the notices that were added, newest last. */
  known: z.array(z.string()),
  /** By `TARGET NODE`: when that node's return was last queued. */
  returns: z.record(z.string(), z.number()).optional(),
  sent: SentTitles.optional(),
});
export type Outbox = z.infer<typeof Outbox>;

/** Skips known notices. Without `progress`, they bypass the incidents. */
export function addNotices(
  outbox: Outbox,
  notices: readonly Notice[],
  targets: readonly NotifyTarget[],
  progress: Progress | undefined,
): void {
  for (const notice of notices) {
    const [{ key }, attempt] = [notice, attemptOf(notice)];
    const [isKnown, isRepeat] = [outbox.known.includes(key), outbox.known.includes(attempt)];
    outbox.known.push(...[...new Set([key, attempt])].filter((id) => !outbox.known.includes(id)));
    if (isKnown) continue;
    const earlier = getOwn(outbox.incidents, notice.container ?? '');
    const role = progress === undefined ? 'own' : applyNotice(outbox.incidents, notice, progress.state);
    for (const target of isRepeat ? [] : targets.filter(({ topics }) => wants(topics, notice))) {
      const alert = takeHeldAlert(outbox, entryFor(target, notice));
      const news = progress === undefined ? notice : newsFor(outbox, target, notice, progress);
      if (news === null) continue;
      const entry = entryFor(target, news);
      if (role === 'end' && notice.topic === 'restart')
        outbox.waiting.push(...unsentCause(outbox, earlier, target));
      // A warning that has ended before anybody heard of it needs no all-clear.
      if (alert?.isDispensable === true && notice.urgency === 'info' && role !== 'end') continue;
      if (!readsIncidents(target) || role === 'own' || role === 'end') outbox.waiting.push(entry);
      else if (role === 'aside') outbox.held.push(entry);
      if (notice.about?.kind === 'node-back')
        outbox.returns = { ...outbox.returns, [`${target.name} ${nodeIn(notice.about)}`]: notice.at };
    }
  }
  outbox.known.splice(0, Math.max(0, outbox.known.length - MAX_KEYS));
  for (const { name } of targets)
    for (const list of ['waiting', 'held'] as const) outbox[list] = withoutTooMany(outbox[list], name);
}

/** An alarm that has waited for a restart becomes a part of its all-clear, which else would not say what had failed. */
function unsentCause(
  { waiting }: Outbox,
  incident: Incident | undefined,
  target: NotifyTarget,
): OutboxEntry[] {
  const { cause, sent = {} } = incident ?? {};
  if (cause === undefined || !readsIncidents(target) || Object.hasOwn(sent, target.name)) return [];
  if (waiting.some((each) => each.target === target.name && each.notice.key === cause.key)) return [];
  return [
    entryFor(target, { ...cause, urgency: 'info', about: cause.about && { ...cause.about, state: 'past' } }),
  ];
}

/** A program gets every event. The notices of one failover or return share a message as long as that is queued. */
function newsFor(outbox: Outbox, target: NotifyTarget, notice: Notice, { state }: Progress): Notice | null {
  const node = nodeIn(notice.about);
  const isOfSameEvent = ({ container, about }: Notice): boolean =>
    notice.topic === 'failover'
      ? container === notice.container
      : about?.kind === 'node-back' && nodeIn(about) === node;
  if (
    isProgram(target) ||
    outbox.waiting.some((each) => each.target === target.name && isOfSameEvent(each.notice))
  )
    return notice;
  return isCovered(notice, target, state, outbox.known)
    ? null
    : afterReturn(notice, getOwn(outbox.returns ?? {}, `${target.name} ${node}`), state);
}

/** Removes the held notice about the same condition. */
function takeHeldAlert({ held }: Outbox, { target, notice }: OutboxEntry): Notice | undefined {
  const key = needKeyOf(notice);
  const index = held.findIndex(
    (each) => key !== undefined && each.target === target && needKeyOf(each.notice) === key,
  );
  return index === -1 ? undefined : held.splice(index, 1)[0]?.notice;
}

function entryFor({ name }: NotifyTarget, notice: Notice): OutboxEntry {
  return { target: name, notice, attempts: 0, notBefore: 0, failure: null };
}

/**
 * Queues what the incidents have to tell a target, in place of what they have queued before. `isFree`: no other run is
 * sending the entry, and no retry is pending.
 */
export function queueNews(
  outbox: Outbox,
  target: NotifyTarget,
  progress: Progress,
  isFree: (entry: OutboxEntry) => boolean,
): void {
  for (const guest of Object.keys(outbox.incidents))
    if (hasEnded(progress.state, guest)) delete outbox.incidents[guest];
  // What has partly arrived counts as sent, and only awaits its retries.
  const entries = outbox.waiting.filter(
    (entry) => entry.target === target.name && entry.delivered === undefined,
  );
  const queued = groupBy(
    entries.flatMap((entry) => guestsOf(entry.notice).map((guest) => ({ guest, entry }))),
    ({ guest }) => guest,
  );
  const [replaced, news] = [new Set<string>(), new Map<string, Notice>()];
  for (const [guest, incident] of Object.entries(outbox.incidents)) {
    const comparison = compare(incident, guest, target, progress);
    // An alert from another outbox must keep the step with which it was first seen.
    if (comparison.last !== undefined) incident.sent[target.name] = comparison.last;
    const notices = newsOf(comparison, guest, target, progress);
    const own = (queued.get(guest) ?? []).map(({ entry }) => entry);
    if (notices === 'soon' || own.some((entry) => entry.isDerived === true && !isFree(entry))) continue;
    const wanted = notices.filter(
      (notice) => wants(target.topics, notice) && !isFlapping(notice, progress.state),
    );
    if (isQueued(wanted, own) || (own.length > 0 && isHealthy(progress.state, guest))) continue;
    replaced.add(guest);
    for (const notice of wanted) news.set(notice.key, notice);
  }
  const isReplaced = ({ isDerived, notice }: OutboxEntry): boolean =>
    isDerived === true && (news.has(notice.key) || guestsOf(notice).every((guest) => replaced.has(guest)));
  const outdated = new Set(entries.filter(isReplaced));
  outbox.waiting = [
    ...outbox.waiting.filter((entry) => !outdated.has(entry)),
    ...[...news.values()].map((notice) => ({ ...entryFor(target, notice), isDerived: true as const })),
    ...releasedAsides(outbox, target, new Set(queued.keys()), [...news.values()], progress),
  ];
}

/** A queued step keeps its place and its retries, since its text is renewed at the delivery. So does a failed promise. */
function isQueued(news: readonly Notice[], queued: readonly OutboxEntry[]): boolean {
  const id = idOf(news.at(-1)?.step);
  if (id !== undefined)
    return (
      queued.some(({ notice }) => idOf(notice.step) === id) &&
      (news.length === 1 || queued.some(({ isDerived }) => isDerived === true))
    );
  const derived = queued.filter(({ isDerived }) => isDerived === true);
  return (
    news.length > 0 &&
    derived.length > 0 &&
    derived.every(({ attempts, notice }) => attempts > 0 && notice.step === undefined)
  );
}

/**
 * Takes the asides whose incidents have ended. One with a step waits until the all-clear has been delivered. An outage may
 * last for days, so a warning also joins its reminder in `news`, or else is sent alone in the end.
 */
function releasedAsides(
  outbox: Outbox,
  target: NotifyTarget,
  queuedGuests: ReadonlySet<string>,
  news: readonly Notice[],
  { state, now }: Progress,
): OutboxEntry[] {
  const reminded = new Set(news.filter(({ about }) => about?.since !== undefined).flatMap(guestsOf));
  const heldSince = (notice: Notice): number =>
    Math.min(
      notice.at,
      ...guestsOf(notice).flatMap((guest) => getOwn(state.containers, guest)?.lastHealthyAt ?? []),
    );
  const isOverdue = (notice: Notice): boolean =>
    notice.urgency === 'warning' &&
    needKeyOf(notice) !== undefined &&
    (now - heldSince(notice) >= MAX_HELD_MS || guestsOf(notice).every((guest) => reminded.has(guest)));
  // The daily check pauses during an operation, so what it has found may have ended long ago.
  const isStale = (notice: Notice): boolean =>
    kindOf(needKeyOf(notice) ?? '') === 'ahead' &&
    guestsOf(notice).some((guest) =>
      isLater(
        getOwn(state.containers, guest)?.lastFailoverAt,
        Math.max(now - HOLD_MS, state.ahead?.at ?? notice.at),
        now,
      ),
    );
  const isOver = (notice: Notice): boolean =>
    !isStale(notice) &&
    guestsOf(notice).every(
      (guest) => !Object.hasOwn(outbox.incidents, guest) && (isDetail(notice) || !queuedGuests.has(guest)),
    );
  const released = outbox.held.filter(
    ({ target: name, notice }) => name === target.name && (isOver(notice) || isOverdue(notice)),
  );
  outbox.held = outbox.held.filter((entry) => !released.includes(entry));
  return released.flatMap(({ notice }) => {
    const key = needKeyOf(notice);
    const need = getOwn(state.needs, key ?? '');
    if (key !== undefined && (need === undefined || need.dormant === true)) return [];
    // A detail joins the all-clear, and is no message by itself.
    if (isDetail(notice) && !guestsOf(notice).some((guest) => queuedGuests.has(guest))) return [];
    return entryFor(target, asOf(need === undefined ? notice : withNeed(notice, need), now));
  });
}

function wants(topics: NotifyTarget['topics'], { topic, about }: Notice): boolean {
  if (topic === 'test' || about?.kind === 'request') return true;
  // The result of a failover says that its guest is up.
  return (
    topics.includes(topic) &&
    !(topic === 'up' && about?.endedBy === 'failover' && topics.includes('failover'))
  );
}

function withoutTooMany(waiting: readonly OutboxEntry[], target: string): OutboxEntry[] {
  const own = waiting.filter((entry) => entry.target === target);
  while (own.length > MAX_QUEUED)
    own.splice(
      Math.max(
        own.findIndex(({ notice }) => notice.urgency === 'info'),
        0,
      ),
      1,
    );
  const kept = new Set(own);
  return waiting.filter((entry) => entry.target !== target || kept.has(entry));
}
