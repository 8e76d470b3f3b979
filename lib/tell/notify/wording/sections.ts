/** Groups the notices of a message by event, and chooses the event that leads it. Pure. */

import { withFacts, type About, type Kind } from '../../../model/about.ts';
import type { Advice } from '../../../util/advice.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import { HOUR_MS } from '../../../util/units.ts';
import { joinLastSteps, nextSteps } from '../../progress/group-messages.ts';
import { defaultStep, joinsNodes, lastResort, quotesTitle, SEE_STATUS, titleOf } from '../facts/catalogue.ts';
import { nodeIn, type Notice } from '../facts/notices.ts';
import { isCancellation } from '../queue/bundling.ts';

const RECOVERIES = new Set<Kind | undefined>(['up', 'up-again', 'failed-back', 'node-back']);
const SETBACKS = new Set<Kind | undefined>(['cancelled', 'no-help', 'failed', 'request']);
/** An alert of these kinds says why its guest is down, so its message needs no other notice of that. */
const CAUSES = new Set<Kind | undefined>([
  'node-down',
  'node-shut-down',
  'sick-node',
  'awaits-confirmation',
  'unproven',
  'denied',
]);
const RANK = { info: 0, warning: 1, urgent: 2 } as const;

/** The notices about one event, such as the failure of a node with several guests. */
export interface Section {
  readonly notices: readonly Notice[];
  /** The most urgent one. */
  readonly first: Notice;
  /** The facts of all; undefined: only the stored title words them. */
  readonly about: About | undefined;
  /** The newest facts of each guest. */
  readonly each: readonly About[];
  readonly steps: readonly Advice[];
  readonly hasEnded: boolean;
}

/** `all`: oldest first. */
export function sectionsOf(all: readonly Notice[]): Section[] {
  const shown = withoutRepeats(all).map((notice) => asRecovery(notice, all));
  const groups = groupBy(shown, (notice) => `${hasEnded(notice, all)} ${sectionKey(notice)}`);
  return [...groups.values()].flatMap((same) => sectionOf(same, all));
}

/**
 * Leaves out what has ended, if another section tells how its guests are now. A step that came to nothing is still news,
 * unless the message is late.
 */
export function withoutOvertaken(sections: readonly Section[], isLate: boolean): Section[] {
  const present = sections.filter((section) => !section.hasEnded);
  const reported = new Set(present.flatMap(({ about }) => about?.guests ?? []));
  return sections.filter((section) => {
    const { kind, guests = [] } = section.about ?? {};
    if (!section.hasEnded || present.length === 0 || section.notices.some(isOfAbsentNode)) return true;
    if (!isLate && SETBACKS.has(kind)) return true;
    return guests.length === 0 ? kind !== 'request' : !guests.every((guest) => reported.has(guest));
  });
}

function isOfAbsentNode({ about, claims = [] }: Notice): boolean {
  return about?.state === 'past' && claims.some(({ state }) => state === 'present');
}

/** `top` gives the message its urgency, `lead` its title, and `asking` its first line. */
export function rolesIn(sections: readonly Section[]): {
  top: Section;
  lead: Section;
  asking: Section | undefined;
} {
  const ranked = sections.toSorted(
    (a, b) => urgencyOf(b) - urgencyOf(a) || Number(b.steps.length > 0) - Number(a.steps.length > 0),
  );
  const [top] = ranked;
  if (top === undefined) throw new Error('bug: a message without notices');
  const lead = top.first.urgency === 'urgent' ? top : worstNews(top, ranked);
  return { top, lead, asking: [lead, ...ranked].find(({ steps }) => steps.length > 0) };
}

/** A loss of data is worse than a warning. Among good news, the end of an outage or of a general alarm leads. */
function worstNews(top: Section, sections: readonly Section[]): Section {
  const recoveries = sections.filter(({ about }) => RECOVERIES.has(about?.kind));
  const haveMovedOn = recoveries.some(({ about }) => about?.kind === 'failed-back');
  const loss = recoveries.find(({ about }) => about?.lostMs !== undefined && !haveMovedOn);
  if (loss !== undefined || urgencyOf(top) === RANK.warning) return loss ?? top;
  return (
    recoveries[0] ??
    sections.find(({ about, first }) => about?.wasUrgent === true && first.container === null) ??
    top
  );
}

export function timeOf({ at, seenAt = at }: Notice): number {
  return seenAt;
}

/** Drops the notices that another one reports too. */
function withoutRepeats(notices: readonly Notice[]): readonly Notice[] {
  const guestsOf = (matches: (notice: Notice) => boolean): Set<string | null> =>
    new Set(notices.filter(matches).map(({ container }) => container));
  const up = guestsOf(({ topic }) => topic === 'up');
  const reported = guestsOf(
    ({ topic, about }) => topic !== 'down' && CAUSES.has(about?.kind) && about?.state === undefined,
  );
  const recovering = guestsOf(({ about }) => about?.kind === 'down' && about.recovery === 'failover');
  for (const { about, container } of notices)
    if (about?.kind === 'failover-started' && container === null)
      for (const guest of about.guests ?? []) recovering.add(guest);
  const returned = new Set(notices.filter(({ topic }) => topic === 'returned').map(sectionKey));
  const returnedNodes = new Set(
    notices.flatMap(({ about }) => (about?.kind === 'node-back' ? nodeIn(about) : [])),
  );
  const explainsEnd = notices.some(({ about }) => about?.state === 'past' || RECOVERIES.has(about?.kind));
  return notices.filter((notice) => {
    const { topic, urgency, container, about } = notice;
    if (isPartOfAbsence(about) && returnedNodes.has(nodeIn(about))) return false;
    if (topic === 'down') return !reported.has(container);
    if (about?.kind === 'failover-started') return !recovering.has(container);
    if (about?.kind === 'request') return !notices.some((other) => other.about?.kind === 'cancelled');
    if (topic !== 'needs-person' || urgency !== 'info') return true;
    if ((about?.kind === 'sight' || about?.kind === 'no-quorum') && about.state !== 'past' && explainsEnd)
      return false;
    return container === null ? !returned.has(sectionKey(notice)) : !up.has(container);
  });
}

/** Whether it is no news beside the return of its node. */
function isPartOfAbsence(about: About | undefined): boolean {
  const { kind, state } = about ?? {};
  if (kind === 'no-quorum' || kind === 'reset') return state !== undefined;
  return kind === 'restarted' || kind === 'without-node';
}

/** A restart that has helped is a detail of its guest's all-clear. */
function asRecovery(notice: Notice, all: readonly Notice[]): Notice {
  const up = all.find(({ topic, container }) => topic === 'up' && container === notice.container);
  const isRestart = notice.topic === 'restart' && notice.about?.kind === 'up-again';
  return isRestart && up !== undefined ? { ...notice, about: up.about } : notice;
}

/** Equal for notices whose titles differ only in their guests, in where these have moved, or in one of several nodes. */
function sectionKey({ about, title }: Notice): string {
  if (about === undefined || quotesTitle(about)) return title;
  const name = joinsNodes(about) ? '' : about.name;
  return titleOf(withFacts(about, { name, guests: [], others: [], to: undefined }), Infinity);
}

/** Whether the notice is past, or a later one reports how its outage or its operation has ended. */
export function hasEnded(notice: Notice, all: readonly Notice[]): boolean {
  const { claims, about, topic, container, at } = notice;
  if (claims?.[0]?.state === 'past' || about?.state === 'past') return true;
  // Its advice is for an outage that continues.
  if (isCancellation(notice) && all.some((other) => other.about?.kind === 'node-back')) return true;
  const since = all.slice(all.findIndex(({ key }) => key === notice.key) + 1);
  if (about?.kind === 'request') return since.some((other) => RECOVERIES.has(other.about?.kind));
  const later = since.filter((other) => other.container === container);
  if (about?.kind === 'node-back') return later.some((other) => other.about?.kind === 'failed-back');
  if (about?.kind === 'failover-started') return later.some((other) => other.topic === 'failover');
  const up = later.findLast((other) => other.about?.kind === 'up' || other.about?.kind === 'up-again');
  // A rollback brings the guest back at once, and the failure is news all the same.
  if (about?.kind === 'failed') return up !== undefined && up.at - at > HOUR_MS;
  return up !== undefined && (topic === 'down' || about?.kind === 'no-help' || about?.kind === 'cancelled');
}

function sectionOf(notices: readonly Notice[], all: readonly Notice[]): Section[] {
  const [first] = notices.toSorted((a, b) => RANK[b.urgency] - RANK[a.urgency]);
  if (first === undefined) return [];
  const about = mergedAbout(notices);
  const each = [...groupBy(notices, ({ container }) => container)].flatMap(([container, own]) => {
    const facts = own.at(-1)?.about;
    return facts === undefined ? [] : { guests: container === null ? [] : [container], ...facts };
  });
  const common = { notices, first, about, each, hasEnded: hasEnded(first, all) };
  if (common.hasEnded) return [{ ...common, about: about && { ...about, state: 'past' }, steps: [] }];
  const steps = joinLastSteps(nextSteps(notices));
  const fallback = steps.length > 0 || first.urgency === 'info' ? null : defaultStep(about);
  if (fallback !== SEE_STATUS) return [{ ...common, steps: fallback === null ? steps : [fallback] }];
  // `status` would only repeat what this message advises.
  return [{ ...common, steps: all.some(({ next }) => next !== undefined) ? [] : [lastResort(common.about)] }];
}

function mergedAbout(notices: readonly Notice[]): About | undefined {
  const all = notices.flatMap(({ about }) => about ?? []);
  const [first] = all;
  if (first === undefined) return undefined;
  const most = (field: 'lostMs' | 'dueAt'): number | undefined => {
    const values = all.flatMap((about) => about[field] ?? []);
    return values.length === 0 ? undefined : Math.max(...values);
  };
  const common = <K extends keyof About>(field: K): About[K] | undefined =>
    all.every((about) => about[field] === first[field]) ? first[field] : undefined;
  const nodes = [...new Set(all.map(nodeIn))].toSorted();
  const guests = [...new Set(notices.flatMap(({ about, container }) => about?.guests ?? container ?? []))];
  return withFacts(first, {
    guests,
    others: first.others?.filter((name) => !guests.includes(name)),
    // Guests from two failed nodes share a title that names neither.
    name: joinsNodes(first)
      ? listed(nodes)
      : first.kind === 'up-again' || first.kind === 'unverified'
        ? common('name')
        : first.name,
    to: common('to'),
    recovery: all.every(({ recovery }) => recovery !== undefined) ? first.recovery : undefined,
    lostMs: most('lostMs'),
    dueAt: all.every(({ dueAt }) => dueAt !== undefined) ? most('dueAt') : undefined,
  });
}

function urgencyOf({ first, hasEnded: isOver }: Section): number {
  return isOver ? -1 : RANK[first.urgency];
}
