/** Composes a message and adapts it to each service. Pure. */

import type { Item } from '../../model/items.ts';
import { getOwn } from '../../util/lists.ts';
import { formatDuration, formatMoment } from '../../util/units.ts';
import {
  RESOLVED,
  groupDetails,
  groupHeadline,
  groupMessages,
  type MessageGroup,
} from '../progress/group-messages.ts';
import { itemsOf } from './items.ts';
import type { Notice } from './notices.ts';

export interface Message {
  readonly title: string;
  /** The body; empty if the title is sufficient. */
  readonly text: string;
  readonly topic: Notice['topic'];
  readonly urgency: Notice['urgency'];
  readonly containers: readonly string[];
  /** Oldest first. The questions of the buttons have none, since they go only to ntfy. */
  readonly items?: readonly Item[];
  /** Epoch ms of the newest notice. */
  readonly at: number;
  /** The status page that the message links to. */
  readonly url?: string | undefined;
  /** Only ntfy shows them. */
  readonly buttons?: readonly Button[];
}

/** A press posts `body` to `url`. */
export interface Button {
  readonly label: string;
  readonly url: string;
  readonly body: string;
}

export function testMessage(at: number): Message {
  return {
    title: 'Test notification from ProxWarden',
    text: 'Sent by `proxwarden notify test`. No action is required.',
    topic: 'test',
    urgency: 'info',
    containers: [],
    items: [],
    at,
  };
}

const RANK = { info: 0, warning: 1, urgent: 2 } as const;

/** A past alert must not push its all-clear out of the title. */
function rankOf({ urgency, claims }: Notice): number {
  return claims?.[0]?.state === 'past' ? -1 : RANK[urgency];
}

/**
 * Combines notices into one message, so that one node failure does not cause twenty mails. Requires at least one
 * notice. `now`: when it is sent.
 */
export function composeMessage(notices: readonly Notice[], now: number): Message {
  const all = notices.toSorted((a, b) => timeOf(a) - timeOf(b));
  const inOrder = withCommonTitles(withoutRepeats(all));
  const [first] = inOrder.toSorted((a, b) => rankOf(b) - rankOf(a));
  if (first === undefined) throw new Error('bug: a message without notices');
  const groups = groupMessages(inOrder);
  const lines = (group: MessageGroup<Notice>): string[] => [
    `${formatMoment(timeOf(group.all[0] ?? first), now)} ${groupHeadline(group)}`,
    ...groupDetails(group).map((line) => `  ${line}`),
  ];
  return {
    title: titleOf(groups, first),
    text: (groups.length === 1
      ? [...delayLines(inOrder, now), ...groups.flatMap(groupDetails)]
      : groups.flatMap(lines)
    ).join('\n'),
    topic: first.topic,
    urgency: first.urgency,
    containers: [...new Set(inOrder.flatMap(({ container }) => (container === null ? [] : [container])))],
    items: all.flatMap(noticeItems),
    at: Math.max(...inOrder.map((notice) => notice.at)),
  };
}

function noticeItems({ claims, topic, container, text, next, remedies }: Notice): Item[] {
  return itemsOf(claims ?? [{ condition: topic, subject: container, state: 'event' }], {
    text,
    next,
    remedies,
  });
}

/** Notices wait for the rest of their event, or for a target that is down. After this time they may be outdated. */
const LATE_MS = 90_000;

function timeOf({ at, seenAt = at }: Notice): number {
  return seenAt;
}

/** Dates a late message. One about several events has a time on each line instead. */
function delayLines(notices: readonly Notice[], now: number): string[] {
  const from = Math.min(...notices.map(timeOf));
  if (now - from < LATE_MS) return [];
  const to = Math.max(...notices.map(timeOf));
  const [start, end] = [formatMoment(from, now), formatMoment(to, now)];
  const when = start === end ? `${start},` : `${start} to ${end}, up to`;
  return [`As of ${when} ${formatDuration(now - from)} before this message.`];
}

/** Names the host for the commands in a message, because its reader may have several machines. */
export function withHost(message: Message, host: string): Message {
  // In a mutual pair, some commands name their node.
  const hasCommand = /`proxwarden [^`]*`(?! on )/.test(message.text);
  return hasCommand ? { ...message, text: `${message.text}\nRun proxwarden on ${host}.` } : message;
}

/** The guests of a failed node may be reported in different polls. The last title counts them all. */
function withCommonTitles(inOrder: readonly Notice[]): Notice[] {
  const placeOf = ({ replacesDown, action }: Notice): string | undefined =>
    replacesDown === true ? action?.place : undefined;
  return inOrder.map((notice) => {
    const last = inOrder.findLast((other) => other.at > notice.at && placeOf(other) === placeOf(notice));
    return last === undefined || placeOf(last) === undefined ? notice : { ...notice, title: last.title };
  });
}

/** Drops redundant notices. For example, a guest that is up again needs no second "Resolved". */
function withoutRepeats(notices: readonly Notice[]): readonly Notice[] {
  const up = new Set(notices.flatMap(({ topic, container }) => (topic === 'up' ? [container] : [])));
  const moved = new Set(notices.flatMap(({ topic, container }) => (topic === 'failover' ? [container] : [])));
  const reported = new Set(
    notices.flatMap(({ replacesDown, container }) => (replacesDown === true ? [container] : [])),
  );
  const returned = new Set(notices.flatMap(({ topic, title }) => (topic === 'returned' ? [title] : [])));
  const repeated = new Set(notices.map(({ repeats }) => repeats));
  return notices.filter(({ key, topic, urgency, container, title, follows }) => {
    if (repeated.has(key)) return false;
    if (topic === 'down') return !reported.has(container);
    if (topic !== 'needs-person' || urgency !== 'info') return true;
    if (follows === 'failover' && moved.has(container)) return false;
    return container === null
      ? !returned.has(title) && !returned.has(`${RESOLVED}${title}`)
      : !up.has(container);
  });
}

/** A phone shows this much of a title. */
const TITLE_MAX = 80;

/**
 * Summarizes all groups in the title: `dns and web are down, failover started`. If that is too long, only the most
 * urgent part is kept.
 */
function titleOf(groups: readonly MessageGroup<Notice>[], urgent: Notice): string {
  const all = groups
    .map((group, index) => {
      if (index === 0) return groupHeadline(group);
      return group.subject !== null && group.subject === groups[index - 1]?.subject
        ? `, ${group.said.replace(/^:? /, '')}`
        : `; ${groupHeadline(group)}`;
    })
    .join('');
  const first = groups.find((group) => group.all.includes(urgent));
  return groups.length === 1 || all.length <= TITLE_MAX || first === undefined
    ? all
    : `${groupHeadline(first)} (and ${groups.length - 1} more)`;
}

/** Title, text and link as one plain text of at most `most` characters. */
export function messageText({ title, text, url }: Message, most: number): string {
  const whole = text === '' ? title : `${title}\n${text}`;
  const link = url === undefined ? '' : `\n${url}`;
  return `${shorten(whole, most - link.length)}${link}`;
}

/** Truncates text at a character boundary and appends an ellipsis. */
export function shorten(text: string, most: number): string {
  const characters = Array.from(text);
  return characters.length <= most ? text : `${characters.slice(0, most - 1).join('')}…`;
}

/** Like `shorten`, with a limit of `most` UTF-8 bytes. */
export function shortenBytes(text: string, most: number): string {
  if (Buffer.byteLength(text) <= most) return text;
  let left = most - Buffer.byteLength('…');
  let kept = '';
  for (const character of text) {
    left -= Buffer.byteLength(character);
    if (left < 0) break;
    kept += character;
  }
  return `${kept}…`;
}

/**
 * Fills in `{{title}}`, `{{text}}`, `{{topic}}`, `{{urgency}}`, `{{containers}}`, `{{at}}` and `{{url}}`. In a JSON
 * template the values are string-escaped, so that text from a node cannot inject JSON.
 */
export function fillTemplate(template: string, message: Message): string {
  const json = /^\s*[{[]/.test(template);
  const values: Readonly<Record<string, string>> = {
    title: message.title,
    text: message.text,
    topic: message.topic,
    urgency: message.urgency,
    containers: message.containers.join(', '),
    at: new Date(message.at).toISOString(),
    url: message.url ?? '',
  };
  return template.replaceAll(/\{\{(\w+)\}\}/g, (written, name: string) => {
    const value = getOwn(values, name);
    if (value === undefined) return written;
    return json ? JSON.stringify(value).slice(1, -1) : value;
  });
}
