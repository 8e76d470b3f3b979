/** Builds each service's HTTP requests for a message. Pure: the caller supplies the secrets. */

import type { NotifyChannel } from '../../../model/inventory/notify.ts';
import type { SecretRef, UrlRef } from '../../../model/inventory/references.ts';
import { fillTemplate, messageText, partsOf, shorten, shortenBytes, type Message } from '../facts/message.ts';

export interface HttpRequest {
  readonly url: string;
  readonly method: 'POST' | 'PUT';
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export type HttpVia = Exclude<NotifyChannel, { readonly kind: 'email' | 'exec' | 'proxmox' }>;

const NTFY_PRIORITY = { info: 3, warning: 4, urgent: 5 } as const;
const NTFY_TAG = { info: 'white_check_mark', warning: 'warning', urgent: 'rotating_light' } as const;
const GOTIFY_PRIORITY = { info: 4, warning: 6, urgent: 9 } as const;
/** In characters. ntfy counts bytes, and turns a text of more than 4,096 into an attachment, or refuses it. */
const MAX_LENGTH: Readonly<Record<HttpVia['kind'], number>> = {
  ntfy: 4000,
  slack: 30_000,
  discord: 1900,
  telegram: 4000,
  gotify: Infinity,
  webhook: Infinity,
};

/** To be sent in this order. */
export function partsFor(via: HttpVia, message: Message): Message[] {
  return partsOf(message, MAX_LENGTH[via.kind]);
}

/** `read`: returns the secret behind a reference. Throws the errors of `read`. */
export function httpRequestOf(via: HttpVia, message: Message, read: (ref: SecretRef) => string): HttpRequest {
  const urlOf = (ref: UrlRef): string => (ref.kind === 'url' ? ref.url : read(ref));
  switch (via.kind) {
    case 'ntfy': {
      // The message goes as JSON to the server's root, since headers can't carry every character.
      const url = new URL(urlOf(via.url));
      const topic = url.pathname.split('/').findLast((part) => part !== '') ?? '';
      url.pathname = url.pathname.replace(/[^/]*\/?$/, '');
      const authorization = via.token === undefined ? {} : { authorization: `Bearer ${read(via.token)}` };
      const { title, text, urgency } = message;
      return post(
        url.href,
        {
          topic: decodeURIComponent(topic),
          title: shorten(title, 200),
          message: shortenBytes(text === '' ? title : text, MAX_LENGTH.ntfy),
          priority: NTFY_PRIORITY[urgency],
          tags: [NTFY_TAG[urgency]],
          click: message.url,
          // A GET could publish too, but scanners and previews follow links.
          actions: message.buttons?.map((button) => ({
            action: 'http',
            method: 'POST',
            clear: true,
            ...button,
          })),
        },
        authorization,
      );
    }
    case 'slack': {
      // Text from a node must not become a mention or a link.
      const text = messageText(message, MAX_LENGTH.slack)
        .replaceAll('&', '&amp;')
        .replaceAll('<', '&lt;')
        .replaceAll('>', '&gt;');
      return post(read(via.url), { text });
    }
    case 'discord':
      return post(read(via.url), {
        content: messageText(message, MAX_LENGTH.discord),
        allowed_mentions: { parse: [] },
      });
    case 'telegram':
      return post(`${via.url.replace(/\/$/, '')}/bot${read(via.token)}/sendMessage`, {
        chat_id: via.chat,
        text: messageText(message, MAX_LENGTH.telegram),
        link_preview_options: { is_disabled: true },
      });
    case 'gotify': {
      const { title, text, urgency, url } = message;
      const extras = url === undefined ? undefined : { 'client::notification': { click: { url } } };
      return post(
        `${via.url.replace(/\/$/, '')}/message`,
        { title, message: text === '' ? title : text, priority: GOTIFY_PRIORITY[urgency], extras },
        { 'x-gotify-key': read(via.token) },
      );
    }
    case 'webhook': {
      const headers = Object.fromEntries(
        Object.entries(via.headers).map(([name, value]) => [
          name.toLowerCase(),
          typeof value === 'string' ? value : read(value),
        ]),
      );
      const body =
        via.body === undefined
          ? JSON.stringify({ ...message, at: new Date(message.at).toISOString() })
          : fillTemplate(via.body, message, headers['content-type']);
      const type = /^\s*[{[]/.test(body) ? 'application/json' : 'text/plain; charset=utf-8';
      return { url: urlOf(via.url), method: via.method, headers: { 'content-type': type, ...headers }, body };
    }
  }
}

function post(url: string, body: object, headers: Readonly<Record<string, string>> = {}): HttpRequest {
  return {
    url,
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  };
}
