/** `notify:` and `heartbeat:`: who receives which notifications, and which monitor receives the heartbeat. */
import * as z from 'zod';
import { hook } from './checks.ts';
import * as f from './fields.ts';
import { serverTls, tlsForUrl } from '../tls.ts';
import type { NotifyTarget, NotifyChannel, Topic } from '../../model/inventory/notify.ts';
import type { UrlRef } from '../../model/inventory/references.ts';

const TOPICS = [
  'down',
  'up',
  'failover',
  'restart',
  'returned',
  'needs-person',
  'brake',
] as const satisfies readonly Topic[];

const REFERENCE = /^(env|file):/;

/** A URL, or a reference to one: the URL of a chat's webhook is a secret itself. */
const urlOrRef = z.string().transform((value, context): UrlRef => {
  const parsed = (REFERENCE.test(value) ? f.secretRef : f.httpUrl).safeParse(value);
  if (!parsed.success) {
    const [message = 'is not a URL', fix = 'write https://host/path, env:NAME or file:PATH'] =
      parsed.error.issues[0]?.message.split('\n') ?? [];
    return f.refuse(context, message, fix);
  }
  return typeof parsed.data === 'string' ? { kind: 'url', url: parsed.data } : parsed.data;
});

const ntfy = z.union([
  urlOrRef.transform((url): NotifyChannel => ({ kind: 'ntfy', url })),
  f
    .strict({
      url: urlOrRef
        .describe('Server and topic: https://ntfy.sh/my-topic.')
        .meta({ written: ['https://ntfy.sh/a-topic-that-nobody-guesses'] }),
      token: f.secretRef
        .optional()
        .describe('Access token, if the topic is protected: env:NAME or file:PATH.'),
      tls: serverTls,
    })
    .transform(({ url, token, tls }, context): NotifyChannel => ({
      kind: 'ntfy',
      url,
      ...(token === undefined ? {} : { token }),
      ...tlsForUrl(url, tls, context),
    })),
]);

const telegram = f
  .strict({
    token: f.secretRef.describe('Token of the bot: env:NAME or file:PATH.'),
    chat: z
      .union([z.string().min(1).max(100), z.int().transform(String)])
      .describe('Id of the chat, or @channel.')
      .meta({ written: ['@my-channel'] }),
    url: f.httpUrl.optional().describe('A Bot API server of your own. Default https://api.telegram.org.'),
    tls: serverTls,
  })
  .transform(({ token, chat, url = 'https://api.telegram.org/', tls }, context): NotifyChannel => ({
    kind: 'telegram',
    token,
    chat,
    url,
    ...tlsForUrl(url, tls, context),
  }));

const gotify = f
  .strict({
    url: f.httpUrl
      .describe('The server: https://push.example.org.')
      .meta({ written: ['https://push.example.org'] }),
    token: f.secretRef.describe('Token of the application: env:NAME or file:PATH.'),
    tls: serverTls,
  })
  .transform(({ url, token, tls }, context): NotifyChannel => ({
    kind: 'gotify',
    url,
    token,
    ...tlsForUrl(url, tls, context),
  }));

const header = z
  .string()
  .max(4096)
  .regex(/^[^\r\n]*$/, { error: f.issueMessage('holds a line break', 'write one line') });

const webhook = z.union([
  urlOrRef.transform((url): NotifyChannel => ({ kind: 'webhook', url, method: 'POST', headers: {} })),
  f
    .strict({
      url: urlOrRef.describe('http or https, or a reference: env:NAME or file:PATH.'),
      method: z.enum(['POST', 'PUT']).optional().describe('HTTP method. Default POST.'),
      headers: z
        .record(
          f.text(/^[A-Za-z0-9-]{1,100}$/, 'the name of a header', 'Authorization'),
          header.transform((value): string | ReturnType<typeof f.secretRef.parse> =>
            REFERENCE.test(value) ? f.secretRef.parse(value) : value,
          ),
        )
        .optional()
        .describe('By name; a value may be a reference: env:NAME or file:PATH.'),
      body: z
        .string()
        .max(65_536)
        .optional()
        .describe(
          'What is sent, with {{title}}, {{text}}, {{topic}}, {{urgency}}, {{containers}}, {{at}}, {{url}} filled in. Default: all of it as JSON.',
        ),
      tls: serverTls,
    })
    .transform(({ url, method = 'POST', headers = {}, body, tls }, context): NotifyChannel => ({
      kind: 'webhook',
      url,
      method,
      headers,
      ...(body === undefined ? {} : { body }),
      ...tlsForUrl(url, tls, context),
    })),
]);

const address = z
  .string()
  .max(320)
  .regex(/^[^\s@<>,;:"]+@[^\s@<>,;:"]+$/, {
    error: f.issueMessage('is not an e-mail address', 'write name@example.org'),
  });

const SERVER = /^(smtps?):\/\/([^/:@\s]+|\[[0-9A-Fa-f:.]+\])(?::(\d{1,5}))?\/?$/;

const email = f
  .strict({
    server: z
      .string()
      .meta({ pattern: SERVER.source })
      .transform((value, context) => {
        const [, scheme, host, port] = SERVER.exec(value) ?? [];
        const number = port === undefined ? (scheme === 'smtps' ? 465 : 587) : Number(port);
        if (scheme === undefined || host === undefined || number < 1 || number > 65_535)
          return f.refuse(
            context,
            'is not a mail server',
            'write smtp://host:587 (STARTTLS) or smtps://host:465, without a login',
          );
        return { host: host.replace(/^\[|\]$/g, ''), port: number, tls: scheme === 'smtps' };
      })
      .describe('The mail server: smtp:// (STARTTLS is needed) or smtps://. Required.')
      .meta({ written: ['smtp://mail.example.org:587'] }),
    plaintext: z
      .boolean()
      .optional()
      .describe(
        'true: without encryption to a mail server on this very machine, and to another one if it offers no STARTTLS. Default false.',
      ),
    tls: serverTls,
    user: z.string().min(1).max(320).optional().describe('Login, if it wants one.'),
    password: f.secretRef.optional().describe('env:NAME or file:PATH, never the password itself.'),
    from: address.describe('Address of the sender. Required.').meta({ written: ['proxwarden@example.org'] }),
    to: z
      .union([address.transform((recipient) => [recipient]), z.array(address).min(1).max(50)])
      .describe('Who gets it: one address, or a list. Required.')
      .meta({ written: ['me@example.org'] }),
  })
  .transform(({ server, user, password, plaintext = false, tls, ...rest }, context): NotifyChannel => {
    if ((user === undefined) !== (password === undefined))
      return f.refuse(context, 'has a user or a password, and not both', 'give both, or none', [
        user === undefined ? 'password' : 'user',
      ]);
    if (plaintext && user !== undefined)
      return f.refuse(context, 'would send the password in the clear', 'leave plaintext out', ['plaintext']);
    if (plaintext && tls !== undefined)
      return f.refuse(context, 'stands beside plaintext', 'leave plaintext out: tls is enough', ['tls']);
    return {
      kind: 'email',
      server: { ...server, plaintext },
      ...(tls === undefined ? {} : { tls }),
      ...(user === undefined || password === undefined ? {} : { user, password }),
      ...rest,
    };
  });

/** A chat webhook. Anyone with its URL can post there, so the URL must not be in git. */
function chatWebhook(kind: 'slack' | 'discord') {
  return f.secretRef.transform((url): NotifyChannel => ({ kind, url }));
}

/**
 * The key of each channel in an entry of `notify.to`. A kind of NotifyChannel that is missing here does not compile.
 */
const CHANNELS = {
  email: email.optional().describe('A mail by SMTP.'),
  ntfy: ntfy.optional().describe('ntfy: server and topic, or a mapping with url and token.'),
  slack: chatWebhook('slack')
    .optional()
    .describe('URL of an incoming webhook, as env:NAME or file:PATH.')
    .meta({ written: ['env:SLACK_WEBHOOK'] }),
  discord: chatWebhook('discord')
    .optional()
    .describe('URL of a webhook, as env:NAME or file:PATH.')
    .meta({ written: ['file:/etc/proxwarden/discord'] }),
  telegram: telegram.optional().describe('A bot of Telegram.'),
  gotify: gotify.optional().describe('A Gotify server.'),
  webhook: webhook.optional().describe('Any other HTTP service.'),
  exec: hook
    .transform((program): NotifyChannel => ({ kind: 'exec', ...program }))
    .optional()
    .describe('A program of the inventory folder; it gets the message as JSON on stdin.'),
} satisfies Record<NotifyChannel['kind'], z.ZodType<NotifyChannel | undefined>>;

const KINDS = z.object(CHANNELS).keyof().options;

const target = f
  .strict({
    ...CHANNELS,
    name: f
      .text(/^[a-z0-9][a-z0-9-]{0,62}$/, 'a name (lower-case letters, digits, hyphens)', 'phone')
      .optional()
      .describe('How `notify test` and `status` call it. Default: its kind.'),
    when: z
      .array(z.enum(TOPICS))
      .min(1)
      .optional()
      .describe(`What it is told: of ${TOPICS.join(', ')}. Default: all.`),
  })
  .meta({ oneOf: KINDS.map((kind) => ({ required: [kind] })) })
  .transform((given, context): NotifyTarget => {
    const vias = KINDS.map((kind) => given[kind]).filter((via) => via !== undefined);
    const [via] = vias;
    if (via === undefined || vias.length > 1)
      return f.refuse(
        context,
        via === undefined ? 'says no way to tell anybody' : 'holds more than one way',
        `give exactly one of ${KINDS.join(', ')} per list entry`,
      );
    return { name: given.name ?? via.kind, topics: given.when ?? TOPICS, via };
  });

export const notify = f.strict({
  to: z
    .array(target)
    .max(20)
    .optional()
    .describe('Who is told, and how: each entry is one way, and says optionally when.'),
  statusPage: f.httpUrl
    .refine((url) => url.length <= 500, {
      error: f.issueMessage('is too long', 'use at most 500 characters'),
    })
    .optional()
    .describe('The URL that alerts link to, such as your published `proxwarden report`. Default: no link.')
    .meta({ written: ['https://status.example.org/'] }),
  repeat: f
    .duration({ minMs: 60_000 })
    .optional()
    .describe(
      'While a person is needed, it is said again this often. Default: after 4h, then less and less often, at least once a day.',
    )
    .meta({ written: ['4h'] }),
});

/** The address of a monitor that raises an alarm when the heartbeat stops. */
export const heartbeat = f
  .strict({
    url: urlOrRef
      .describe('As healthchecks.io shows it (/fail is added), or the push URL of a monitor of Uptime Kuma.')
      .meta({ written: ['https://hc-ping.com/your-uuid'] }),
    tls: serverTls,
  })
  .transform(({ url, tls }, context) => ({ url, ...tlsForUrl(url, tls, context) }));
