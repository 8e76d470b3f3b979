/** The notification targets whose messages have buttons, and the addresses that those use. Pure. */

import type { NotifyChannel, NotifyConfig, NotifyTarget } from '../../../model/inventory/notify.ts';

export type PhoneTarget = NotifyTarget & { readonly via: Extract<NotifyChannel, { readonly kind: 'ntfy' }> };

export function isPhoneTarget(target: NotifyTarget): target is PhoneTarget {
  return target.via.kind === 'ntfy' && target.via.confirm === true;
}

export function phoneTargets({ to }: Pick<NotifyConfig, 'to'>): PhoneTarget[] {
  return to.filter(isPhoneTarget);
}

/** A protected server grants anonymous write access to this prefix, because a button must not contain a token. */
export const REPLY_PREFIX = 'pw-reply-';
/** 128 bits, for codes and for the names of topics. */
export const RANDOM_BYTES = 16;
/** ntfy refuses a message with more. */
export const MAX_BUTTONS = 3;
const MIN_TOPIC_LENGTH = 24;

/** Whether a topic's name is long and varied enough to serve as a password. */
export function isGeneratedName(topicUrl: string): boolean {
  const name = new URL(topicUrl).pathname.split('/').findLast((part) => part !== '') ?? '';
  return name.length >= MIN_TOPIC_LENGTH && new Set(name).size >= 10 && /\d.*\d.*\d/.test(name);
}

/** The URL of another topic on the same server, without the credentials that `topicUrl` may contain. */
export function siblingUrl(topicUrl: string, topic: string): string {
  const { origin, pathname } = new URL(topicUrl);
  return `${origin}${pathname.replace(/[^/]+\/?$/, '')}${topic}`;
}
