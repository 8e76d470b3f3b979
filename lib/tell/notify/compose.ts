/**
 * Composes a message from notices, in one shape: the title, what to do, what it costs, and the details. Further events
 * follow under "Also". Pure.
 */

import type { About } from '../../model/about.ts';
import type { Item } from '../../model/items.ts';
import { groupBy } from '../../util/lists.ts';
import { capitalize, listed, plainText } from '../../util/text.ts';
import { formatDuration, formatMoment, formatSince, HOUR_MS } from '../../util/units.ts';
import { nextSteps, reasonsOf } from '../progress/group-messages.ts';
import {
  defaultStep,
  effectOf,
  isKnown,
  joinsNodes,
  quotesTitle,
  SEE_STATUS,
  TITLE_MAX,
  titleOf,
} from './catalogue.ts';
import { commandsIn, itemsOf } from './items.ts';
import type { Message } from './message.ts';
import type { Notice } from './notices.ts';

/** Notices wait for the rest of their event, or for a target that is down. After this time they may be outdated. */
const LATE_MS = 90_000;
/** The title of a further event need not fit a lock screen. */
const ALSO_MAX = 80;
const STEP_MAX = 200;
const RECOVERIES = new Set<string | undefined>(['up', 'up-again', 'failed-back', 'node-back']);
const RANK = { info: 0, warning: 1, urgent: 2 } as const;

/** The notices about one event, such as the failure of a node with several guests. */
interface Section {
  readonly notices: readonly Notice[];
  /** The most urgent one. */
  readonly first: Notice;
  /** The facts of all; undefined: only the stored title words them. */
  readonly about: About | undefined;
  readonly steps: readonly string[];
  readonly hasEnded: boolean;
}

/** An earlier alert that still requires action. */
export interface OpenAlert {
  readonly title: string;
  /** Its step, unless that is dangerous without the rest of the alert. */
  readonly next?: string | undefined;
}

/**
 * Combines notices, so that one node failure does not cause twenty mails. Requires at least one notice. `now`: when it
 * is sent.
 */
export function composeMessage(
  notices: readonly Notice[],
  now: number,
  open: readonly OpenAlert[] = [],
): Message {
  const all = notices.toSorted((a, b) => timeOf(a) - timeOf(b));
  const shown = withoutRepeats(all).map((notice) => asRecovery(notice, all));
  const sections = [
    ...groupBy(shown, (notice) => `${hasEnded(notice, all)} ${sectionKey(notice)}`).values(),
  ].flatMap((same) => sectionOf(same, all));
  const ranked = sections.toSorted(
    (a, b) => urgencyOf(b) - urgencyOf(a) || Number(b.steps.length > 0) - Number(a.steps.length > 0),
  );
  const [top] = ranked;
  if (top === undefined) throw new Error('bug: a message without notices');
  const lead = top.first.urgency === 'urgent' ? top : (recoveryIn(ranked) ?? top);
  const others = sections.filter((section) => section !== lead);
  const asking = [lead, ...ranked].find(({ steps }) => steps.length > 0);
  const more = others.length === 0 ? '' : ` (+${others.length})`;
  // Such a message is about the open alert itself.
  const isInHand = lead.first.urgency === 'urgent' || lead.about?.kind === 'request';
  return {
    title: `${headline(lead, TITLE_MAX - more.length)}${more}`,
    text: [
      ...(asking === undefined
        ? [noStepLine(isInHand ? [] : open)]
        : stepLines(asking, asking === lead ? undefined : headline(asking, ALSO_MAX))),
      ...(asking === undefined || asking === lead ? [] : effectLines(asking, now)),
      ...effectLines(lead, now),
      ...delayLines(lead.notices, now),
      ...detailsOf(lead, TITLE_MAX - more.length).map((line, index) =>
        index === 0 ? `Details: ${line}` : line,
      ),
      ...others.flatMap((section) => [
        `Also: ${formatMoment(timeOf(section.first), now)} ${headline(section, ALSO_MAX)}`,
        ...[
          ...(section === asking
            ? []
            : [...stepLines(withoutStepsOf(asking, section)), ...effectLines(section, now)]),
          ...detailsOf(section, ALSO_MAX),
        ].map((line) => `  ${line}`),
      ]),
    ].join('\n'),
    topic: top.first.topic,
    urgency: top.first.urgency,
    containers: [...new Set(shown.flatMap(({ container }) => container ?? []))],
    items: all.flatMap((notice) =>
      hasEnded(notice, all)
        ? noticeItems(notice, undefined).map((item) => ({ ...item, remedies: [] }))
        : noticeItems(notice, sections.find((section) => section.first === notice)?.steps[0]),
    ),
    at: Math.max(...shown.map((notice) => notice.at)),
  };
}

/** The end of an outage, or of an alarm about all guests, matters more than what is left to tidy up, above all if data was lost. */
function recoveryIn(sections: readonly Section[]): Section | undefined {
  const recoveries = sections.filter(({ about }) => RECOVERIES.has(about?.kind));
  const haveMovedOn = recoveries.some(({ about }) => about?.kind === 'failed-back');
  return (
    recoveries.find(({ about }) => about?.lostMs !== undefined && !haveMovedOn) ??
    recoveries[0] ??
    sections.find(({ about, first }) => about?.wasUrgent === true && first.container === null)
  );
}

function timeOf({ at, seenAt = at }: Notice): number {
  return seenAt;
}

/** `step`: that of its section, which may come from the catalogue. */
function noticeItems(notice: Notice, step: string | undefined): Item[] {
  const { claims, topic, container, next = step } = notice;
  return itemsOf(claims ?? [{ condition: topic, subject: container, state: 'event' }], { ...notice, next });
}

/** Drops the notices that another one reports too. */
function withoutRepeats(notices: readonly Notice[]): readonly Notice[] {
  const guestsOf = (matches: (notice: Notice) => boolean): Set<string | null> =>
    new Set(notices.filter(matches).map(({ container }) => container));
  const up = guestsOf(({ topic }) => topic === 'up');
  const hasNews = notices.some(({ topic, follows }) => topic === 'failover' || follows === undefined);
  const reported = guestsOf(({ replacesDown }) => replacesDown === true);
  const recovering = guestsOf(({ about }) => about?.kind === 'down' && about.recovery === 'failover');
  const returned = new Set(notices.filter(({ topic }) => topic === 'returned').map(sectionKey));
  const returnedNodes = new Set(
    notices.flatMap(({ about }) => (about?.kind === 'node-back' ? nodeIn(about) : [])),
  );
  const repeated = new Set(notices.map(({ repeats }) => repeats));
  const explainsEnd = notices.some(
    ({ about, follows }) => follows === undefined && (about?.state === 'past' || RECOVERIES.has(about?.kind)),
  );
  return notices.filter((notice) => {
    const { key, topic, urgency, container, about, follows } = notice;
    if (repeated.has(key)) return false;
    if (isPartOfAbsence(about) && returnedNodes.has(nodeIn(about))) return false;
    if (topic === 'down') return !reported.has(container);
    if (about?.kind === 'failover-started') return !recovering.has(container);
    if (about?.kind === 'request') return !notices.some((other) => other.about?.kind === 'cancelled');
    if (follows === 'failover' && topic !== 'failover' && hasNews) return false;
    if (topic !== 'needs-person' || urgency !== 'info') return true;
    if ((about?.kind === 'sight' || about?.kind === 'no-quorum') && about.state !== 'past' && explainsEnd)
      return false;
    return container === null ? !returned.has(sectionKey(notice)) : !up.has(container);
  });
}

/** Some notices name a node with its cluster. */
function nodeIn(about: About | undefined): string {
  return about?.name?.split('/').at(-1) ?? '';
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
  return titleOf({ ...about, name, guests: [], to: undefined }, Infinity) ?? title;
}

/** Whether the notice is past, or a later one reports how its outage or its operation has ended. */
function hasEnded(notice: Notice, all: readonly Notice[]): boolean {
  const { claims, about, topic, container, at, joins } = notice;
  if (claims?.[0]?.state === 'past' || about?.state === 'past') return true;
  // Its advice is for an outage that continues.
  const isCancellation = joins === 'return' && (about?.kind === 'cancelled' || about?.kind === 'request');
  if (isCancellation && all.some((other) => other.about?.kind === 'node-back')) return true;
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
  const common = { notices, first, about, hasEnded: hasEnded(first, all) };
  if (common.hasEnded) return [{ ...common, about: about && { ...about, state: 'past' }, steps: [] }];
  const steps = nextSteps(notices);
  const fallback = steps.length > 0 || first.urgency === 'info' ? null : defaultStep(about);
  if (fallback !== SEE_STATUS) return [{ ...common, steps: fallback === null ? steps : [fallback] }];
  // `status` would only repeat what this message advises.
  const advised = notices.map((notice) => ({ ...notice, ...withAdviceFirst(notice.text) }));
  if (advised.some(({ next }) => next !== undefined)) return sectionOf(advised, all);
  return [{ ...common, steps: all.some(({ next }) => next !== undefined) ? [] : [fallback] }];
}

/** For a text that has a command, but no separate step. A short one is the step, because that keeps its subject. */
function withAdviceFirst(text: string): Pick<Notice, 'text' | 'next'> {
  const clauses = text.length <= STEP_MAX ? [text] : text.split('; ');
  const start = clauses.findIndex((clause) => commandsIn(clause).length > 0);
  return start === -1
    ? { text }
    : { text: clauses.slice(0, start).join('; '), next: clauses.slice(start).join('; ') };
}

function mergedAbout(notices: readonly Notice[]): About | undefined {
  const all = notices.flatMap(({ about }) => about ?? []);
  const [first] = all;
  if (first === undefined || !isKnown(first)) return undefined;
  const most = (field: 'downMs' | 'lostMs' | 'dueAt'): number | undefined => {
    const values = all.flatMap((about) => about[field] ?? []);
    return values.length === 0 ? undefined : Math.max(...values);
  };
  const common = <K extends keyof About>(field: K): About[K] | undefined =>
    all.every((about) => about[field] === first[field]) ? first[field] : undefined;
  const nodes = [...new Set(all.map(nodeIn))].toSorted();
  return {
    ...first,
    guests: [...new Set(notices.flatMap(({ about, container }) => about?.guests ?? container ?? []))],
    // Guests from two failed nodes share a title that names neither.
    name: joinsNodes(first) ? listed(nodes) : first.kind === 'up-again' ? common('name') : first.name,
    to: common('to'),
    recovery: all.every(({ recovery }) => recovery !== undefined) ? first.recovery : undefined,
    downMs: most('downMs'),
    lostMs: most('lostMs'),
    dueAt: all.every(({ dueAt }) => dueAt !== undefined) ? most('dueAt') : undefined,
  };
}

function urgencyOf({ first, hasEnded: isOver }: Section): number {
  return isOver ? -1 : RANK[first.urgency];
}

function headline({ about, first }: Section, room: number): string {
  return (about && titleOf(about, room)) ?? plainText(first.title, room);
}

function withoutStepsOf(first: Section | undefined, section: Section): Section {
  return { ...section, steps: section.steps.filter((step) => first?.steps.includes(step) !== true) };
}

/** `subject`: the title that the steps belong to, unless they follow it. */
function stepLines({ steps, about }: Section, subject?: string): string[] {
  return steps.map((step) => {
    // Names keep their case.
    const [word = ''] = step.split(/[ ,;:]/);
    const isName = !/^[a-z]+$/.test(word) || about?.guests?.includes(word) === true;
    const text = subject === undefined ? (isName ? step : capitalize(step)) : `${subject}: ${step}`;
    return `→ ${text}${text.endsWith('.') ? '' : '.'}`;
  });
}

function noStepLine([first, ...more]: readonly OpenAlert[]): string {
  if (first === undefined) return 'Nothing to do.';
  const { title, next = SEE_STATUS } = first;
  return `→ Still open${more.length === 0 ? '' : ` (1 of ${more.length + 1})`}: ${title}; ${next.replace(/\.$/, '')}.`;
}

function effectLines({ about }: Section, now: number): string[] {
  if (about === undefined) return [];
  const reminder =
    about.since === undefined || about.state === 'past' ? '' : `Open for ${formatSince(about.since, now)}.`;
  const line = `${effectOf(about, now)} ${reminder}`.trim();
  return line === '' ? [] : [line];
}

/** Dates a late message. */
function delayLines(notices: readonly Notice[], now: number): string[] {
  const from = Math.min(...notices.map(timeOf));
  if (now - from < LATE_MS) return [];
  const start = formatMoment(from, now);
  const isMoment = notices.every((notice) => formatMoment(timeOf(notice), now) === start);
  const when = isMoment ? `${start},` : `${start} or later, up to`;
  return [`As of ${when} ${formatDuration(now - from)} before this message.`];
}

/** One line for the guests that have the same reasons. A title that was not shown in full comes first. */
function detailsOf(section: Section, room: number): string[] {
  const { notices, first, about } = section;
  const all = [...groupBy(notices, ({ container }) => container)].map(([container, own]) => ({
    container,
    title: '',
    // The end of a move repeats the report that its guest is up.
    text: [
      ...new Set(
        (first.topic === 'failover' && container !== null ? own.slice(-1) : own).map(({ text }) => text),
      ),
    ]
      .filter(Boolean)
      .join('; '),
  }));
  const title = headline(section, room);
  const areNamed = all.every(({ container }) => title.includes(container ?? ''));
  const reasons = reasonsOf({ all, subject: areNamed ? title : null });
  const isQuoted = about === undefined ? title !== first.title : quotesTitle(about);
  return isQuoted ? [[first.title, ...reasons.slice(0, 1)].join(': '), ...reasons.slice(1)] : reasons;
}
