/**
 * Composes a message from notices, in one shape: the title, what to do, what it costs, and the details. Further events
 * follow under "Also". Pure.
 */

import type { Item } from '../../model/items.ts';
import { groupBy } from '../../util/lists.ts';
import { capitalize, plainText } from '../../util/text.ts';
import { formatDuration, formatMoment, formatSince } from '../../util/units.ts';
import { reasonsOf } from '../progress/group-messages.ts';
import { effectOf, quotesTitle, SEE_STATUS, TITLE_MAX, titleOf } from './catalogue.ts';
import { itemsOf } from './items.ts';
import type { Message } from './message.ts';
import type { Notice } from './notices.ts';
import { hasEnded, rolesIn, sectionsOf, timeOf, type Section } from './sections.ts';

/** Notices wait for the rest of their event, or for a target that is down. After this time they may be outdated. */
const LATE_MS = 90_000;
/** The title of a further event need not fit a lock screen. */
const ALSO_MAX = 80;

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
  const sections = sectionsOf(all);
  const shown = sections.flatMap((section) => section.notices);
  const { top, lead, asking } = rolesIn(sections);
  const others = sections.filter((section) => section !== lead);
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
    containers: [
      ...new Set(shown.toSorted((a, b) => timeOf(a) - timeOf(b)).flatMap(({ container }) => container ?? [])),
    ],
    items: all.flatMap((notice) =>
      hasEnded(notice, all)
        ? noticeItems(notice, undefined).map((item) => ({ ...item, remedies: [] }))
        : noticeItems(notice, sections.find((section) => section.first === notice)?.steps[0]),
    ),
    at: Math.max(...shown.map((notice) => notice.at)),
  };
}

/** `step`: that of its section, which may come from the catalogue. */
function noticeItems(notice: Notice, step: string | undefined): Item[] {
  const { claims, topic, container, next = step } = notice;
  return itemsOf(claims ?? [{ condition: topic, subject: container, state: 'event' }], { ...notice, next });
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
