/** Lets the retry of a message in several parts begin where the last attempt has failed. Pure. */

import { createHash } from 'node:crypto';
import type { Message } from '../facts/message.ts';

/** The digests of a part's title and lines. A retry is composed again, so its parts may be cut elsewhere. */
export function digestsOf({ title, text }: Message): string[] {
  return [title, ...text.split('\n')].map(digestOf);
}

/** The events that have not arrived as they are worded now. With another title, the whole message is news. */
export function remainderOf(message: Message, delivered: ReadonlySet<string>): Message {
  if (!delivered.has(digestOf(message.title))) return message;
  const { buttons: _buttons, ...continued } = message;
  const events = message.text
    .split(/\n(?! )/)
    .filter((event) => event.split('\n').some((line) => !delivered.has(digestOf(line))));
  const urgency = message.urgency === 'urgent' ? 'warning' : message.urgency;
  return { ...continued, title: `Continued: ${message.title}`, text: events.join('\n'), urgency };
}

function digestOf(line: string): string {
  return createHash('sha256').update(line).digest('base64url').slice(0, 8);
}
