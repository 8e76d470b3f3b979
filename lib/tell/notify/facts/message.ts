/** A message, and its adaptation to each service. Pure. */

import { nodeOfHost, parseNodeKey } from '../../../model/cluster/node-key.ts';
import { INTERNAL } from '../../../model/internal.ts';
import type { Item } from '../../../model/items.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { textOf, type Step } from '../../../util/advice.ts';
import { getOwn } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import type { Notice } from './notices.ts';

export interface Message {
  readonly title: string;
  readonly text: string;
  readonly topic: Notice['topic'];
  readonly urgency: Notice['urgency'];
  readonly containers: readonly string[];
  /** Oldest first. The questions of the buttons have none, since they go only to ntfy. */
  readonly items?: readonly Item[];
  /** The steps that `text` shows. */
  readonly [INTERNAL]?: readonly Step[];
  /** Epoch ms of the newest notice. */
  readonly at: number;
  /** The status page that the message links to. */
  readonly url?: string | undefined;
  /** Only for Proxmox VE, whose matchers choose the targets by it. Default: from `urgency`. */
  readonly severity?: 'info' | 'warning' | 'error';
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
    text: `Sent by ${textOf(proxwarden('notify test'))}. No action is required.`,
    topic: 'test',
    urgency: 'info',
    containers: [],
    items: [],
    at,
  };
}

/** Names the host and the account for the commands in a message, because no other one has the state. */
export function withHost(message: Message, host: string, runsOnAllNodes = false, account?: string): Message {
  // In a mutual pair, and without quorum, some commands name their node.
  const { [INTERNAL]: steps = [] } = message;
  if (!steps.some((step) => 'action' in step && step.runOn === undefined)) return message;
  if (!runsOnAllNodes)
    return {
      ...message,
      text: `${message.text}\nRun proxwarden on the host ${host}${account === undefined ? '' : ` as ${account}`}.`,
    };
  const subjects = steps.flatMap(({ harm, subject = [] }) =>
    harm === 'power-off' || harm === 'fail-over' ? subject : [],
  );
  const failed = [...new Set(subjects.map((subject) => parseNodeKey(subject).node))];
  // A step that powers off the sender is about the nodes that still run, and the others are off.
  if (failed.length === 0 || failed.includes(nodeOfHost(host))) return message;
  return { ...message, text: `${message.text}\nRun proxwarden on a node other than ${listed(failed)}.` };
}

/** More would bury the first one, and exceed the rate limits of the services. */
const MAX_PARTS = 5;

/**
 * The messages that carry one through a service with a limit of `most` bytes. Its further events would otherwise be
 * lost until their reminders. An event keeps its indented lines if they fit, and the last part takes all that is left.
 */
export function partsOf(message: Message, most: number): Message[] {
  const { buttons: _buttons, ...continued } = message;
  const room =
    most - Buffer.byteLength(`${message.title}${message.url ?? ''}${continuedTitle(MAX_PARTS, MAX_PARTS)}`);
  const [first = '', ...blocks] = message.text
    .split(/\n(?! )/)
    .flatMap((block) => (Buffer.byteLength(block) > room ? block.split('\n') : block));
  const texts = [first];
  for (const block of blocks) {
    const joined = `${texts.at(-1) ?? ''}\n${block}`;
    if (texts.length < MAX_PARTS && Buffer.byteLength(joined) > room) texts.push(block);
    else texts[texts.length - 1] = joined;
  }
  // One alarm is enough to wake the owner.
  const urgency = message.urgency === 'urgent' ? 'warning' : message.urgency;
  return texts.map((text, index) =>
    index === 0
      ? { ...message, text }
      : { ...continued, title: continuedTitle(index + 1, texts.length), text, urgency },
  );
}

function continuedTitle(part: number, count: number): string {
  return `Continued, part ${part} of ${count}`;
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
 * template the values are string-escaped, so that text from a node cannot inject JSON. In a form they are URL-encoded.
 */
export function fillTemplate(template: string, message: Message, contentType = ''): string {
  const isForm = /^\s*application\/x-www-form-urlencoded/i.test(contentType);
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
    if (json) return JSON.stringify(value).slice(1, -1);
    return isForm ? new URLSearchParams({ '': value }).toString().slice(1) : value;
  });
}
