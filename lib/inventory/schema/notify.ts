/** `notify:` and `heartbeat:`: who receives which notifications, and which monitor receives the heartbeat. */

import * as z from 'zod';
import type { NotifyTarget, NotifyChannel, Topic } from '../../model/inventory/notify.ts';
import type { UrlRef } from '../../model/inventory/references.ts';
import { hook } from './checks.ts';
import * as f from './fields.ts';
import { serverTls, tlsForUrl } from './tls.ts';

export const TOPICS = [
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
        .describe('URL of the topic, or a reference to it.')
        .meta({ written: ['https://ntfy.sh/my-secret-topic'] }),
      token: f.secretRef.optional().describe('Reference to the access token of a protected topic.'),
      confirm: z
        .boolean()
        .optional()
        .describe(
          'Adds buttons that confirm a failover. Anybody who can read the topic can press them. Default false.',
        ),
      tls: serverTls,
    })
    .transform(({ url, token, confirm = false, tls }, context): NotifyChannel => {
      if (confirm && url.kind === 'url')
        return f.refuse(
          context,
          'is a credential with confirm: true, so it must not be in the inventory',
          'write file:PATH or env:NAME',
          ['url'],
        );
      return {
        kind: 'ntfy',
        url,
        ...(token === undefined ? {} : { token }),
        ...(confirm ? { confirm } : {}),
        ...tlsForUrl(url, tls, context),
      };
    }),
]);

const telegram = f
  .strict({
    token: f.secretRef.describe('Reference to the bot token.'),
    chat: z
      .union([z.string().min(1).max(100), z.int().transform(String)])
      .describe('Chat ID, or @channel.')
      .meta({ written: ['@my-channel'] }),
    url: f.httpUrl.optional().describe('URL of the Bot API server. Default https://api.telegram.org.'),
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
    url: f.httpUrl.describe('URL of the server.').meta({ written: ['https://push.example.org'] }),
    token: f.secretRef.describe('Reference to the application token.'),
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
  .regex(/^[^\r\n]*$/, { error: f.issueMessage('contains a line break', 'write one line') });

const webhook = z.union([
  urlOrRef.transform((url): NotifyChannel => ({ kind: 'webhook', url, method: 'POST', headers: {} })),
  f
    .strict({
      url: urlOrRef.describe('An http or https URL, or a reference to one.'),
      method: z.enum(['POST', 'PUT']).optional().describe('HTTP method. Default POST.'),
      headers: z
        .record(
          f.text(/^[A-Za-z0-9-]{1,100}$/, 'a header name', 'Authorization'),
          header.transform((value): string | ReturnType<typeof f.secretRef.parse> =>
            REFERENCE.test(value) ? f.secretRef.parse(value) : value,
          ),
        )
        .optional()
        .describe('Request headers. A value may be env:NAME or file:PATH.'),
      body: z
        .string()
        .max(65_536)
        .optional()
        .describe(
          'Body template with the placeholders {{title}}, {{text}}, {{topic}}, {{urgency}}, {{containers}}, {{at}} and {{url}}, which are escaped in JSON and in a form. Default: all fields as JSON.',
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
    error: f.issueMessage('is not an email address', 'write name@example.org'),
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
            'is not an SMTP URL',
            'write smtp://host:587 (STARTTLS) or smtps://host:465, without credentials',
          );
        return { host: host.replace(/^\[|\]$/g, ''), port: number, tls: scheme === 'smtps' };
      })
      .describe('The mail server, as smtp:// (STARTTLS, port 587) or smtps:// (port 465). Required.')
      .meta({ written: ['smtp://mail.example.org:587'] }),
    plaintext: z
      .boolean()
      .optional()
      .describe(
        'Sends unencrypted to a server on the ProxWarden host, or to one that offers no STARTTLS. Default false.',
      ),
    tls: serverTls,
    user: z.string().min(1).max(320).optional().describe('SMTP user name.'),
    password: f.secretRef.optional().describe('Reference to the SMTP password.'),
    from: address.describe('Sender address. Required.').meta({ written: ['proxwarden@example.org'] }),
    to: z
      .union([address.transform((recipient) => [recipient]), z.array(address).min(1).max(50)])
      .describe('Recipient addresses. Required.')
      .meta({ written: ['me@example.org'] }),
  })
  .transform(({ server, user, password, plaintext = false, tls, ...rest }, context): NotifyChannel => {
    if ((user === undefined) !== (password === undefined))
      return f.refuse(
        context,
        user === undefined ? 'requires user' : 'requires password',
        'set both user and password, or neither',
        [user === undefined ? 'password' : 'user'],
      );
    if (plaintext && user !== undefined)
      return f.refuse(context, 'would send the password unencrypted', 'remove plaintext', ['plaintext']);
    if (plaintext && tls !== undefined)
      return f.refuse(context, 'cannot be combined with plaintext', 'remove plaintext', ['tls']);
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
  email: email.optional().describe('Email over SMTP.'),
  ntfy: ntfy.optional().describe('An ntfy topic.'),
  slack: chatWebhook('slack')
    .optional()
    .describe('Reference to the URL of a Slack incoming webhook.')
    .meta({ written: ['env:SLACK_WEBHOOK'] }),
  discord: chatWebhook('discord')
    .optional()
    .describe('Reference to the URL of a Discord webhook.')
    .meta({ written: ['file:/etc/proxwarden/discord'] }),
  telegram: telegram.optional().describe('A Telegram bot.'),
  gotify: gotify.optional().describe('A Gotify server.'),
  webhook: webhook.optional().describe('Any other HTTP service.'),
  exec: hook
    .transform((program): NotifyChannel => ({ kind: 'exec', ...program }))
    .optional()
    .describe('A program that receives the notification as JSON on standard input.'),
  proxmox: z
    .literal(true)
    .transform((): NotifyChannel => ({ kind: 'proxmox' }))
    .optional()
    .describe('The notification system of the Proxmox VE node that ProxWarden runs on.'),
} satisfies Record<NotifyChannel['kind'], z.ZodType<NotifyChannel | undefined>>;

const KINDS = z.object(CHANNELS).keyof().options;

const target = f
  .strict({
    ...CHANNELS,
    name: f
      .text(/^[a-z0-9][a-z0-9-]{0,62}$/, 'a name (lower-case letters, digits, hyphens)', 'phone')
      .optional()
      .describe('Name of the target in `notify test` and `status`. Default: its type.'),
    when: z.array(z.enum(TOPICS)).min(1).optional().describe('Topics to send to this target. Default: all.'),
  })
  .meta({ oneOf: KINDS.map((kind) => ({ required: [kind] })) })
  .transform((given, context): NotifyTarget => {
    const vias = KINDS.map((kind) => given[kind]).filter((via) => via !== undefined);
    const [via] = vias;
    if (via === undefined || vias.length > 1)
      return f.refuse(
        context,
        via === undefined ? 'has no target type' : 'has more than one target type',
        `set exactly one of ${KINDS.join(', ')} per list entry`,
      );
    if (via.kind === 'ntfy' && via.confirm === true && given.when?.includes('needs-person') === false)
      return f.refuse(
        context,
        'omits the alerts that have the buttons of confirm: true',
        'add needs-person',
        ['when'],
      );
    return { name: given.name ?? via.kind, topics: given.when ?? TOPICS, via };
  });

export const notify = f.strict({
  to: z.array(target).max(20).optional().describe('Notification targets, one per entry.'),
  statusPage: f.httpUrl
    .refine((url) => url.length <= 500, {
      error: f.issueMessage('is too long', 'use at most 500 characters'),
    })
    .optional()
    .describe('The URL that alerts link to, such as your published `proxwarden report`. Default: no link.')
    .meta({ written: ['https://status.example.org/'] }),
  showInProxmox: z
    .boolean()
    .optional()
    .describe(
      'With ProxWarden on all nodes, shows the status in Datacenter > Notes, and the titles of notifications in the cluster log. Default false.',
    ),
  repeat: f
    .duration({ minMs: 60_000 })
    .optional()
    .describe(
      'Reminder interval while action is required. Default: 4h, 8h and 16h after the first alert, then at least daily.',
    )
    .meta({ written: ['4h'] }),
});

/** The address of a monitor that raises an alarm when the heartbeat stops. */
export const heartbeat = f
  .strict({
    url: urlOrRef
      .describe('A healthchecks.io ping URL (/fail is appended on failure) or an Uptime Kuma push URL.')
      .meta({ written: ['https://hc-ping.com/your-uuid'] }),
    tls: serverTls,
  })
  .transform(({ url, tls }, context) => ({ url, ...tlsForUrl(url, tls, context) }));
