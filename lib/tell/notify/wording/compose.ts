/**
 * Composes a message from notices, in one shape: the title, what to do, what it costs, and the details. Further events
 * follow under "Also". Pure.
 */

import type { Kind } from '../../../model/about.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Item } from '../../../model/items.ts';
import { stepsOf, textOf, type Advice } from '../../../util/advice.ts';
import { groupBy } from '../../../util/lists.ts';
import { capitalize, listed, plainText } from '../../../util/text.ts';
import { formatMoment, formatSince, formatSpan } from '../../../util/units.ts';
import { reasonsOf } from '../../progress/group-messages.ts';
import { effectOf, quotesTitle, SEE_STATUS, TITLE_MAX, titleOf } from '../facts/catalogue.ts';
import { itemsOf } from '../facts/items.ts';
import type { Message } from '../facts/message.ts';
import type { Notice } from '../facts/notices.ts';
import { guestsOf } from '../incidents/incident.ts';
import { delayOf } from '../queue/bundling.ts';
import { hasEnded, rolesIn, sectionsOf, timeOf, withoutOvertaken, type Section } from './sections.ts';

const NOTHING_TO_DO = 'Nothing to do.';
/** The events and conditions that mean that their guests are down. */
const OUTAGES = new Set<string | undefined>([
  'down',
  'still-down',
  'node-down',
  'node-shut-down',
  'sick-node',
  'no-help',
  'awaits-confirmation',
] satisfies Kind[]);
const GUESTS_MAX = 30;
const STEP_MAX = 2000;
/** The title of a further event need not fit a lock screen. */
const ALSO_MAX = 80;

/** An earlier alert that still requires action. */
export interface OpenAlert {
  readonly title: string;
  /** Its step, unless that is dangerous without the rest of the alert. */
  readonly next?: Advice | undefined;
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
  const sections = sectionsOf(all);
  const shown = sections.flatMap((section) => section.notices);
  const current = withoutOvertaken(sections, delayOf(all, all, now) > 0);
  const { top, lead, asking } = withOutageFirst(current);
  const others = current.filter((section) => section !== lead);
  const shared = isOutage(lead) ? sharedTitle(lead, current) : undefined;
  const title = shared ?? titleLine(lead, others.length);
  const delayMs = delayOf([...lead.notices, ...(asking?.notices ?? [])], all, now);
  const body = [
    ...(title.endsWith('…') ? [headline(lead, TITLE_MAX)] : []),
    ...bodyOf(lead, title, now, 'Details: '),
  ];
  // Such a message is about the open alert itself.
  const isInHand = lead.first.urgency === 'urgent' || lead.about?.kind === 'request';
  const start =
    asking === undefined ? [noStepLine(isInHand ? [] : open)] : askingLines(asking, lead, now, shared);
  const asksNothing = asking === undefined && (isInHand || open.length === 0);
  const quoted = asking === undefined && !asksNothing ? [open[0]?.next ?? SEE_STATUS] : [];
  // The guests that are still to come qualify that.
  if (asksNothing && lead.about?.pending !== undefined) start[0] += ` ${body.shift() ?? ''}`;
  return {
    title,
    text: [
      ...start,
      ...(delayMs === 0 ? [] : [`This message was delayed by ${formatSpan(delayMs)}.`]),
      ...body,
      ...others
        .flatMap((section) => (section === asking ? [] : alsoLines(section, asking, now)))
        .filter((line) => !body.includes(`Details: ${line.trim()}`)),
    ].join('\n'),
    topic: top.first.topic,
    urgency: top.first.urgency,
    containers: [
      ...new Set(shown.toSorted((a, b) => timeOf(a) - timeOf(b)).flatMap(({ container }) => container ?? [])),
    ],
    items: all.flatMap((notice) =>
      hasEnded(notice, all)
        ? noticeItems(notice, undefined).map((item) => ({ ...item, remedies: [] }))
        : noticeItems(notice, sections.find((section) => section.first === notice)?.steps[0]),
    ),
    [INTERNAL]: [...current.flatMap(({ steps }) => steps), ...quoted].flatMap(stepsOf),
    at: Math.max(...shown.map((notice) => notice.at)),
  };
}

/** `step`: that of its section, which may come from the catalogue. */
function noticeItems(notice: Notice, step: Advice | undefined): Item[] {
  const { claims, topic, container, next = step } = notice;
  return itemsOf(claims ?? [{ condition: topic, subject: container, state: 'event' }], next);
}

function headline({ about, first }: Section, room: number): string {
  return about === undefined ? first.title : titleOf(about, room);
}

/** The step of a guest that is down comes first. So does its title, except after another alarm or an answer about it. */
function withOutageFirst(sections: readonly Section[]): ReturnType<typeof rolesIn> {
  const { top, ...usual } = rolesIn(sections);
  const outage = [top, ...sections].find(({ first, steps }) => steps.length > 0 && first.step !== undefined);
  if (outage === undefined) return { top, ...usual };
  const answer = sections.find(
    ({ first, about }) =>
      first.isAnswer === true && (first.container === outage.first.container || about?.kind === 'paused'),
  );
  const lead = top.first.urgency === 'urgent' ? (isOutage(top) ? outage : top) : (answer ?? outage);
  return { top, lead, asking: lead.steps.length > 0 ? lead : outage };
}

function isOutage({ about, hasEnded: isOver }: Section): boolean {
  return !isOver && OUTAGES.has(about?.kind);
}

/** A title for all guests that are down, unless that of `lead` covers them. The others are news, and come first. */
function sharedTitle(lead: Section, sections: readonly Section[]): string | undefined {
  const { kind, name = '', guests = [], others = [] } = lead.about ?? {};
  const own = [...guests, ...others];
  const down = new Set(sections.filter(isOutage).flatMap(({ notices }) => notices.flatMap(guestsOf)));
  const further = [...down].filter((guest) => !own.includes(guest));
  if (further.length === 0) return undefined;
  const node = kind === 'node-down' ? [`node ${parseNodeKey(name).node}`] : [];
  const titles = [
    [...further, ...own, ...node],
    [...further, ...own],
  ].map((names) => titleOf({ kind: 'down', guests: names }));
  return titles.find((title) => further.every((guest) => title?.includes(guest))) ?? titles[1];
}

/** The count of further events gives way to the words. A title that is still too long ends with a whole word. */
function titleLine(lead: Section, further: number): string {
  const count = further === 0 ? '' : ` (+${further})`;
  const titles = [`${headline(lead, TITLE_MAX - count.length)}${count}`, headline(lead, TITLE_MAX)];
  const start = headline(lead, TITLE_MAX).slice(0, TITLE_MAX);
  return titles.find(({ length }) => length <= TITLE_MAX) ?? `${start.replace(/[,:;]? \S*$/, '')}…`;
}

/** A step that belongs to a further event brings that event along. */
function askingLines(asking: Section, lead: Section, now: number, shared: string | undefined): string[] {
  if (asking === lead && shared === undefined) return stepLines(lead.steps, lead);
  const title = headline(asking, ALSO_MAX);
  const [first = '', ...more] = asking.steps;
  const body = asking === lead ? [] : bodyOf(asking, title, now);
  return [`→ ${title}: ${sentence(plainStep(first))}`, ...indented([...stepLines(more, asking), ...body])];
}

function alsoLines(section: Section, asking: Section | undefined, now: number): string[] {
  const title = headline(section, ALSO_MAX);
  const steps = section.steps.filter(
    (step) => asking?.steps.some((other) => textOf(other) === textOf(step)) !== true,
  );
  return [
    `Also: ${formatMoment(timeOf(section.first), now)} ${title}`,
    ...indented([...stepLines(steps, section), ...bodyOf(section, title, now)]),
  ];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

function sentence(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}

/** Its words may quote an error. */
function plainStep(step: Advice): string {
  return plainText(textOf(step), STEP_MAX);
}

function stepLines(steps: readonly Advice[], { about }: Section): string[] {
  return steps.map(plainStep).map((step) => {
    // Names and URLs keep their case.
    const [word = ''] = step.split(/[ ,;]|: /);
    const isName = !/^[a-z]+$/.test(word) || about?.guests?.includes(word) === true;
    return `→ ${sentence(isName ? step : capitalize(step))}`;
  });
}

function noStepLine([first, ...more]: readonly OpenAlert[]): string {
  if (first === undefined) return NOTHING_TO_DO;
  const { title, next = SEE_STATUS } = first;
  return `→ Still open${more.length === 0 ? '' : ` (1 of ${more.length + 1})`}: ${title}; ${plainStep(next).replace(/\.$/, '')}.`;
}

/** What the event costs, and then only what its title and steps lack. `label` starts the details. */
function bodyOf(section: Section, title: string, now: number, label = ''): string[] {
  const { about, each, steps } = section;
  const since = about?.state === 'past' ? undefined : about?.since;
  const effect = [
    ...(about === undefined ? [] : effectOf(about, now, each)),
    ...(since === undefined ? [] : [`Open for ${formatSince(since, now)}.`]),
  ];
  const details = detailsOf(section, title).map((line, index) => (index === 0 ? `${label}${line}` : line));
  const words = new Set(
    [title, ...steps.map(plainStep), ...effect, ...details].join(' ').match(/[\w-]+(\.[\w-]+)*/g),
  );
  const guests = [...(about?.guests ?? []), ...(about?.others ?? [])];
  const unnamed = guests.every((guest) => words.has(guest)) ? [] : [`Guests: ${listed(guests, GUESTS_MAX)}.`];
  return [...effect, ...unnamed, ...details];
}

/** One line for the guests that have the same reasons. */
function detailsOf({ notices, first, about }: Section, title: string): string[] {
  const all = [...groupBy(notices, ({ container }) => container)].map(([container, own]) => {
    // The end of a move repeats the report that its guest is up.
    const newest = first.topic === 'failover' && container !== null ? own.slice(-1) : own;
    const texts = newest.map((notice) => withoutOmitted(notice.text, notice));
    return { container, title: '', text: [...new Set(texts)].filter(Boolean).join('; ') };
  });
  const areNamed = all.every(({ container, text }) => text !== '' && title.includes(container ?? ''));
  const isShared = all.every(({ text }) => text === all[0]?.text);
  const { own, last } = isShared ? { own: all, last: [] } : splitOffLastClause(all);
  const reasons = [...reasonsOf({ all: own, subject: areNamed || isShared ? title : null }), ...last];
  const quote = about !== undefined && quotesTitle(about) ? withoutOmitted(first.title, first) : '';
  return quote === '' ? reasons : [[quote, ...reasons.slice(0, 1)].join(': '), ...reasons.slice(1)];
}

/**
 * A last clause of four words or more: a statement of its own, or the reason for the only item. In a list of items or in
 * parentheses, it belongs to its neighbors.
 */
const LAST_CLAUSE = /(?:; (?:ha-watchdog: )?|(?<=^[^:;]*): )((?:[^\s;:()`]+ ){3,}[^\s;:()`]+)$/;

/** The clause with which the different reasons of all guests end gets a line of its own. */
function splitOffLastClause<T extends { readonly text: string }>(
  all: readonly T[],
): { own: readonly T[]; last: string[] } {
  const [clause, ...others] = new Set(all.map(({ text }) => LAST_CLAUSE.exec(text)?.[1]));
  if (clause === undefined || others.length > 0) return { own: all, last: [] };
  return {
    own: all.map((each) => ({ ...each, text: each.text.replace(LAST_CLAUSE, '') })),
    last: [`For each: ${clause}`],
  };
}

function withoutOmitted(text: string, { about }: Notice): string {
  const rest = (about?.omitted ?? []).reduce((left, part) => left.replace(part, ''), text);
  return rest === text ? text : rest.replaceAll(/^[;.] |[;.] (?=[;.] )|;? $/g, '');
}
