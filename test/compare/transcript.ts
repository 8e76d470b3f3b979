/** What the owner of a story has received, and what has really happened meanwhile. Times are those of the lab's clock. */

import * as z from 'zod';

export const Message = z.object({
  at: z.number(),
  title: z.string(),
  sent: z.string(),
  /** The sending host of a mutual pair. Other setups have one instance, whose name is empty. */
  instance: z.string(),
  /** The nodes that have no power. */
  off: z.array(z.string()),
});
export type Message = z.infer<typeof Message>;

export const Change = z.object({
  at: z.number(),
  kind: z.enum([
    'an outage begins',
    'the failback begins',
    'a guest fails',
    'a guest serves',
    'a node fails',
    'a node returns',
    'a trouble ends',
    'the owner acts',
    'a suspension ends',
  ]),
  /** The guest or the node, if the change has one. */
  subject: z.string(),
});
export type Change = z.infer<typeof Change>;

export const Transcript = z.object({
  guests: z.array(z.string()),
  messages: z.array(Message),
  changes: z.array(Change),
});
export type Transcript = z.infer<typeof Transcript>;

/** A message that names no guest concerns all of them. */
export function concerns(
  message: Pick<Message, 'title' | 'sent'>,
  guest: string,
  all: readonly string[],
): boolean {
  const isNamed = (name: string): boolean =>
    new RegExp(`\\b${name}\\b`).test(`${message.title} ${message.sent}`);
  return isNamed(guest) || !all.some(isNamed);
}
