/** Tests notifications to real servers on loopback: SMTP, and HTTP in the format of each service. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttps } from 'node:https';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { SMTPServer } from 'smtp-server';
import * as z from 'zod';
import { systemRuntime } from '../../../../lib/cli/system-runtime.ts';
import { loadInventory } from '../../../../lib/inventory/load.ts';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import type { NotifyTarget } from '../../../../lib/model/inventory/notify.ts';
import { deliver } from '../../../../lib/tell/notify/channels/deliver.ts';
import type { Message } from '../../../../lib/tell/notify/facts/message.ts';
import { createNotifier } from '../../../../lib/tell/notify/notifier.ts';
import { openOutbox } from '../../../../lib/tell/notify/queue/outbox.ts';
import { password, tokenSecret } from '../../../secrets.ts';
import { folder } from '../../../support/inventory/folder.ts';
import {
  closedPort,
  eventually,
  identity,
  listen,
  rawServer,
  tempFolder,
  type Identity,
} from '../../../support/observe/probe-helpers.ts';
import { about, NOW } from './about.ts';

const MESSAGE: Message = {
  title: 'web: failover FAILED',
  text: 'disk full <@everyone> & "more" – ünïcode 😀',
  topic: 'failover',
  urgency: 'urgent',
  containers: ['web'],
  at: Date.UTC(2026, 10, 22, 12),
};

/** The only target of an inventory with this `to`, and with `hooks/note`. */
function target(t: TestContext, to: string, hook = '#!/bin/sh\n'): NotifyTarget {
  const dir = folder(t, { 'a.yaml': `notify:\n  to:\n    - ${to}\n`, 'hooks/note': hook });
  const [found] = loadInventory(dir).notify.to;
  assert.ok(found !== undefined);
  return found;
}

interface Heard {
  readonly line: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

/** Has the fields with which ntfy, Gotify, Telegram, Discord and Slack confirm a message. */
const RECEIPT = '{"id":25,"event":"message","ok":true}';

async function web(
  t: TestContext,
  status = 200,
  answer = RECEIPT,
): Promise<{ port: number; heard: Heard[] }> {
  const heard: Heard[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      heard.push({ line: `${request.method} ${request.url}`, headers: request.headers, body });
      response.writeHead(status).end(answer);
    });
  });
  return { port: await listen(t, server), heard };
}

const KEY = password('notify').replace('ü', 'u');
const TOKEN = tokenSecret();

/** The parts of the only call: its line, some headers, and its JSON. */
function only(heard: readonly Heard[], ...names: string[]): unknown[] {
  assert.equal(heard.length, 1);
  const [{ line, headers, body } = { line: '', headers: {}, body: '' }] = heard;
  return [line, ...names.map((name) => headers[name]), JSON.parse(body)];
}

const send = (to: NotifyTarget, env: Record<string, string> = {}): Promise<void> =>
  deliver(to, MESSAGE, systemRuntime(env));

test('ntfy: posts JSON to the server root, with topic, priority and token', async (t) => {
  const { port, heard } = await web(t);
  await send(target(t, `ntfy: { url: "http://127.0.0.1:${port}/my-topic", token: env:T }`), { T: KEY });
  assert.deepEqual(only(heard, 'authorization', 'content-type'), [
    'POST /',
    `Bearer ${KEY}`,
    'application/json',
    {
      topic: 'my-topic',
      title: MESSAGE.title,
      message: MESSAGE.text,
      priority: 5,
      tags: ['rotating_light'],
    },
  ]);
});

test('ntfy: truncates a long text to the byte limit at a character boundary', async (t) => {
  const { port, heard } = await web(t);
  const to = target(t, `ntfy: "http://127.0.0.1:${port}/my-topic"`);
  for (const text of ['ü'.repeat(3000), '😀'.repeat(3000), `a${'漢'.repeat(3000)}`, 'a'.repeat(4000)])
    await deliver(to, { ...MESSAGE, text }, systemRuntime({}));
  const messages = heard.map(({ body }) => /"message":"([^"]*)"/.exec(body)?.[1] ?? '');
  assert.deepEqual(
    messages.map((text) => [Buffer.byteLength(text) > 3990, Buffer.byteLength(text) <= 4000, text.at(-1)]),
    ['…', '…', '…', 'a'].map((last) => [true, true, last]),
  );
  assert.ok(messages.every((text) => !text.includes('\ufffd')));
});

for (const [service, field, limit, setting] of [
  ['ntfy', 'message', 4000, (url) => `"${url}"`],
  ['discord', 'content', 1900, () => 'env:T'],
  ['telegram', 'text', 4000, (url) => `{ token: env:K, chat: 1, url: "${url}" }`],
] satisfies [string, string, number, (url: string) => string][])
  for (const [events, isWhole] of [
    [3, true],
    [30, true],
    [1000, false],
  ] as const)
    test(`${service}: a message with ${events} events continues in up to five, and splits no event`, async (t) => {
      const { port, heard } = await web(t);
      const url = `http://127.0.0.1:${port}/topic`;
      const all = Array.from(
        { length: events },
        (_, n) => `Also: event ${n}\n  → Step ${n}.\n  ${'ü'.repeat(90)}`,
      );
      const message = { ...MESSAGE, text: all.join('\n'), buttons: [{ label: 'Review', url, body: 'x' }] };
      const to = { ...target(t, `${service}: ${setting(url)}`), statusPage: 'http://10.0.0.5/status' };
      await deliver(to, message, systemRuntime({ T: url, K: TOKEN }));
      const bodies = heard.map(({ body }) => z.record(z.string(), z.unknown()).parse(JSON.parse(body)));
      const texts = bodies.map((body) => String(body[field]));
      assert.ok(texts.every((text) => (service === 'ntfy' ? Buffer.byteLength(text) : text.length) <= limit));
      assert.equal(
        all.every((event) => texts.filter((text) => text.includes(event)).length === 1),
        isWhole,
      );
      assert.deepEqual([texts.length === 1, texts.length <= 5], [events === 3, true]);
      if (service === 'ntfy')
        assert.deepEqual(
          bodies.map(({ priority, actions }) => [priority, actions !== undefined]),
          bodies.map((_, n) => (n === 0 ? [5, true] : [4, false])),
        );
    });

test('the retry of a message repeats no part that has arrived, and loses no event', async (t) => {
  const arrived: string[] = [];
  let requests = 0;
  const server = createServer((request, response) => {
    void textOf(request).then((body) => {
      const isRefused = (requests += 1) % 2 === 0;
      if (!isRefused) arrived.push(body);
      return response.writeHead(isRefused ? 429 : 200).end(RECEIPT);
    });
  });
  const targets = [target(t, `ntfy: "http://127.0.0.1:${await listen(t, server)}/topic"`)];
  let now = NOW;
  const clock = { now: () => now, sleep: () => new Promise<void>(() => undefined) };
  const outbox = openOutbox(tempFolder(t), { clock });
  const notifier = createNotifier({ targets, outbox, runtime: { ...systemRuntime({}), clock } });
  const events = Array.from({ length: 30 }, (_, n) => `event ${n}.`);
  const more = { urgency: 'urgent', container: null } as const;
  notifier.add(
    events.map((event) => about(`title ${event.slice(6)}`, { ...more, text: event.padEnd(300, 'x') })),
  );
  for (let attempt = 0; attempt < 5; attempt += 1, now += 600_000) await notifier.flush();
  assert.deepEqual(outbox.waiting(), []);
  assert.ok(arrived.length > 2);
  for (const event of events) assert.equal(arrived.filter((body) => body.includes(event)).length, 1, event);
  assert.equal(arrived.filter((body) => body.includes('"priority":5')).length, 1);
});

test('ntfy: an event that exceeds the limit alone continues too', async (t) => {
  const { port, heard } = await web(t);
  const guests = Array.from({ length: 100 }, (_, n) => `  guest${n}: ${'x'.repeat(60)}`);
  const text = ['→ Step.', 'Also: many guests', ...guests, 'Also: the last event'].join('\n');
  await deliver(target(t, `ntfy: "http://127.0.0.1:${port}/topic"`), { ...MESSAGE, text }, systemRuntime({}));
  const parts = heard.map(({ body }) => z.object({ message: z.string() }).parse(JSON.parse(body)).message);
  assert.equal(parts.join('\n'), text);
});

test('slack, discord: the URL is a secret, and text from nodes cannot mention users', async (t) => {
  const { port, heard } = await web(t);
  await send(target(t, 'slack: env:T'), { T: `http://127.0.0.1:${port}/services/${TOKEN}` });
  assert.deepEqual(only(heard.splice(0)), [
    `POST /services/${TOKEN}`,
    { text: 'web: failover FAILED\ndisk full &lt;@everyone&gt; &amp; "more" – ünïcode 😀' },
  ]);
  await send(target(t, 'discord: env:T'), { T: `http://127.0.0.1:${port}/api/${TOKEN}` });
  assert.deepEqual(only(heard), [
    `POST /api/${TOKEN}`,
    { content: `${MESSAGE.title}\n${MESSAGE.text}`, allowed_mentions: { parse: [] } },
  ]);
});

test('telegram, gotify: sends the format of each service', async (t) => {
  const { port, heard } = await web(t);
  const at = `http://127.0.0.1:${port}`;
  await send(target(t, `telegram: { token: env:T, chat: -100123, url: "${at}" }`), { T: TOKEN });
  assert.deepEqual(only(heard.splice(0)), [
    `POST /bot${TOKEN}/sendMessage`,
    {
      chat_id: '-100123',
      text: `${MESSAGE.title}\n${MESSAGE.text}`,
      link_preview_options: { is_disabled: true },
    },
  ]);
  await send(target(t, `gotify: { url: "${at}/push/", token: env:T }`), { T: KEY });
  assert.deepEqual(only(heard, 'x-gotify-key'), [
    'POST /push/message',
    KEY,
    { title: MESSAGE.title, message: MESSAGE.text, priority: 9 },
  ]);
});

test('webhook: sends the message as JSON or through a template, with headers that may be secrets', async (t) => {
  const { port, heard } = await web(t, 204, '');
  await send(target(t, `webhook: "http://127.0.0.1:${port}/hook?a=b"`));
  assert.deepEqual(only(heard.splice(0), 'content-type'), [
    'POST /hook?a=b',
    'application/json',
    { ...MESSAGE, at: '2026-11-22T12:00:00.000Z' },
  ]);
  const own = `webhook: { url: "http://127.0.0.1:${port}/", method: PUT, headers: { X-Key: env:T, X-Plain: a }, body: '{"summary": "{{title}}", "why": "{{text}}"}' }`;
  await send(target(t, own), { T: KEY });
  assert.deepEqual(only(heard, 'x-key', 'x-plain'), [
    'PUT /',
    KEY,
    'a',
    { summary: MESSAGE.title, why: MESSAGE.text },
  ]);
});

test('webhook: the values in a form are encoded', async (t) => {
  const { port, heard } = await web(t);
  const form = `headers: { Content-Type: application/x-www-form-urlencoded }, body: 'title={{title}}&message={{text}}'`;
  const text = 'R&D + 100% =\n😀';
  const to = target(t, `webhook: { url: "http://127.0.0.1:${port}/", ${form} }`);
  await deliver(to, { ...MESSAGE, text }, systemRuntime({}));
  assert.deepEqual(Object.fromEntries(new URLSearchParams(heard[0]?.body)), {
    title: MESSAGE.title,
    message: text,
  });
});

test('exec: passes the message to the program, and reports its failure', async (t) => {
  const to = target(
    t,
    'exec: hooks/note',
    '#!/bin/sh\ncat > "$0.json"\necho "$PROXWARDEN_TITLE" >&2; exit 3\n',
  );
  await assert.rejects(send(to), {
    name: 'FailedError',
    message: 'cannot notify exec (exec): the program exited with code 3: web: failover FAILED',
  });
});

/** A mail server that keeps its mails; logins must be `anna` with the password. */
async function mailServer(t: TestContext, tls: 'smtps' | 'starttls' | 'none') {
  const id = await identity();
  const mails: { from: string; to: string[]; text: string; secure: boolean; user: string }[] = [];
  const refused = new Set<string>();
  let logins = 0;
  const server = new SMTPServer({
    secure: tls === 'smtps',
    key: id.key,
    cert: id.cert,
    authOptional: true,
    disabledCommands: tls === 'none' ? ['STARTTLS'] : [],
    onAuth: ({ username, password: given }, _session, done) => {
      logins += 1;
      if (username === 'anna' && given === KEY) done(null, { user: username });
      else done(new Error('Invalid username or password'));
    },
    onRcptTo: ({ address }, _session, done) =>
      done(
        refused.has(address) ? Object.assign(new Error('Relay access denied'), { responseCode: 454 }) : null,
      ),
    onData(stream, session, done) {
      let text = '';
      stream.setEncoding('utf8');
      stream.on('data', (part: string) => (text += part));
      stream.on('end', () => {
        const { mailFrom, rcptTo } = session.envelope;
        mails.push({
          from: mailFrom === false ? '' : mailFrom.address,
          to: rcptTo.map((smtpServerAddress) => smtpServerAddress.address),
          text,
          secure: session.secure,
          user: String(session.user ?? ''),
        });
        done();
      });
    },
  });
  server.on('error', () => undefined);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => new Promise<void>((resolve) => server.close(() => resolve())));
  const address = server.server.address();
  assert.ok(address !== null && typeof address === 'object');
  return { port: address.port, mails, refused, id, logins: () => logins };
}

const email = (server: string, more = ''): string =>
  `email: { server: "${server}", from: proxwarden@example.org, to: [anna@example.org, bob@example.org]${more} }`;

test('email: sends without TLS if plaintext is set', async (t) => {
  const { port, mails } = await mailServer(t, 'none');
  await send(target(t, email(`smtp://127.0.0.1:${port}`, ', plaintext: true')));
  assert.equal(mails.length, 1);
  const [{ from, to, text } = { from: '', to: [], text: '' }] = mails;
  assert.deepEqual([from, to], ['proxwarden@example.org', ['anna@example.org', 'bob@example.org']]);
  assert.match(text, /^Subject: \[ProxWarden\] web: failover FAILED\r$/m);
  assert.match(text, /^Auto-Submitted: auto-generated\r$/m);
  assert.match(text, /^X-Priority: 1/m);
  assert.match(text, /disk full <@everyone>/);
});

for (const [scanS, outcome] of [
  [12, 'sent'],
  [44, 'sent'],
  [50, 'failed'],
] as const)
  test(`email: a mail that the server scans for ${scanS} s counts as ${outcome}`, async (t) => {
    const clock = new VirtualClock();
    const server = new SMTPServer({
      authOptional: true,
      disableReverseLookup: true,
      disabledCommands: ['STARTTLS'],
      onData: (stream, _, accept) =>
        void stream.resume().on('end', () => void clock.advance(scanS * 1000).then(() => accept())),
    });
    server.on('error', () => undefined);
    const port = await listen(t, server.server);
    const to = target(t, email(`smtp://127.0.0.1:${port}`, ', plaintext: true'));
    const sending = deliver(to, MESSAGE, { ...systemRuntime({}), clock });
    await (outcome === 'sent' ? sending : assert.rejects(sending, /no response within 45 s/));
  });

test('email: names each recipient that the server refuses, with its reason', async (t) => {
  const { port, refused } = await mailServer(t, 'none');
  const to = target(t, email(`smtp://127.0.0.1:${port}`, ', plaintext: true'));
  refused.add('bob@example.org');
  await assert.rejects(send(to), {
    message: 'cannot notify email (email): the server refused bob@example.org (454 Relay access denied)',
  });
  refused.add('anna@example.org');
  await assert.rejects(send(to), { message: /refused anna@example.org \(454 .* and bob@example.org \(454 / });
});

test('email: a refused recipient gets each message later, and the other one gets none twice', async (t) => {
  const { port, mails, refused } = await mailServer(t, 'none');
  const targets = [target(t, email(`smtp://127.0.0.1:${port}`, ', plaintext: true'))];
  let now = NOW;
  const clock = { now: () => now, sleep: () => new Promise<void>(() => undefined) };
  const outbox = openOutbox(tempFolder(t), { clock });
  const notifier = createNotifier({ targets, outbox, runtime: { ...systemRuntime({}), clock } });
  const events = ['event-1', 'event-2'];
  const counts = (recipient: string): number[] =>
    events.map(
      (event) => mails.filter(({ to, text }) => to.includes(recipient) && text.includes(event)).length,
    );
  refused.add('bob@example.org');
  for (const event of events) {
    notifier.add([about(event, { urgency: 'urgent', container: null })]);
    for (let attempt = 0; attempt < 2; attempt += 1, now += 600_000) await notifier.flush();
  }
  assert.equal(outbox.waiting().length, 2);
  refused.clear();
  await notifier.flush();
  assert.deepEqual(
    [counts('anna@example.org'), counts('bob@example.org'), outbox.waiting()],
    [[1, 1], [1, 1], []],
  );
});

test('email: sends nothing without TLS or with an untrusted certificate', async (t) => {
  const none = await mailServer(t, 'none');
  await assert.rejects(send(target(t, email(`smtp://127.0.0.1:${none.port}`))), {
    name: 'FailedError',
    message: /^cannot notify email \(email\): .*STARTTLS/i,
  });
  const login = ', user: anna, password: env:T';
  for (const kind of ['starttls', 'smtps'] as const) {
    const { port, mails } = await mailServer(t, kind);
    const scheme = kind === 'smtps' ? 'smtps' : 'smtp';
    await assert.rejects(send(target(t, email(`${scheme}://127.0.0.1:${port}`, login)), { T: KEY }), {
      message: /^cannot notify email \(email\): .*certificate/i,
    });
    assert.deepEqual(mails, []);
  }
  assert.deepEqual(none.mails, []);
});

test('email: plaintext ignores the self-signed STARTTLS of a default Debian Postfix', async (t) => {
  const { port, mails } = await mailServer(t, 'starttls');
  for (const host of ['127.0.0.1', 'localhost'])
    await send(target(t, email(`smtp://${host}:${port}`, ', plaintext: true')));
  assert.deepEqual(
    mails.map(({ secure }) => secure),
    [false, false],
  );
});

/** Values of `tls:` that fit this certificate; the last one is for another server's. */
async function known(t: TestContext, { cert }: Identity) {
  const other = await identity();
  const dir = folder(t, { 'own.pem': cert });
  const pin = (pem: string): string => `{ fingerprint: "${new X509Certificate(pem).fingerprint256}" }`;
  return { good: [pin(cert), `{ ca: ${dir}/own.pem }`], bad: pin(other.cert) };
}

test('email: sends the login and the mail only to the certificate that the inventory pins', async (t) => {
  for (const kind of ['starttls', 'smtps'] as const) {
    const { port, mails, id, logins } = await mailServer(t, kind);
    const tls = await known(t, id);
    const to = (how: string): NotifyTarget =>
      target(
        t,
        email(
          `${kind === 'smtps' ? 'smtps' : 'smtp'}://127.0.0.1:${port}`,
          `, user: anna, password: env:T, tls: ${how}`,
        ),
      );
    for (const how of tls.good) await send(to(how), { T: KEY });
    assert.deepEqual(
      mails.splice(0).map(({ secure, user }) => [secure, user]),
      [
        [true, 'anna'],
        [true, 'anna'],
      ],
    );
    await assert.rejects(send(to(tls.bad), { T: KEY }), {
      message: /^cannot notify email \(email\): its certificate fingerprint is .*, but the inventory pins /,
    });
    assert.deepEqual([mails, logins()], [[], 2]);
  }
});

test('self-hosted services get notifications only with the certificate that the inventory pins', async (t) => {
  const id = await identity();
  const heard: string[] = [];
  const server = createHttps(id, (request, response) => {
    heard.push(`${request.method} ${request.url}`);
    response.end(RECEIPT);
  });
  const at = `https://127.0.0.1:${await listen(t, server)}`;
  const tls = await known(t, id);
  const ways: readonly ((how: string) => string)[] = [
    (how) => `ntfy: { url: "${at}/topic", tls: ${how} }`,
    (how) => `gotify: { url: "${at}", token: env:T, tls: ${how} }`,
    (how) => `telegram: { url: "${at}", token: env:T, chat: 1, tls: ${how} }`,
    (how) => `webhook: { url: "${at}/hook", tls: ${how} }`,
  ];
  for (const way of ways) {
    for (const how of tls.good) await send(target(t, way(how)), { T: KEY });
    assert.equal(heard.splice(0).length, 2);
    await assert.rejects(send(target(t, way(tls.bad)), { T: KEY }), /its certificate fingerprint is/);
    await assert.rejects(
      send(target(t, way('{}')), { T: KEY }),
      /self-signed certificate; if you trust this server, pin its certificate with tls: /,
    );
  }
  assert.deepEqual(heard, []);
});

const SIGN_IN_PAGE = '<!doctype html><html><title>Sign in</title></html>';

for (const [setting, receipts] of [
  // ntfy repeats the message, which has up to 4,000 bytes before JSON escapes them.
  ['ntfy: env:T', [`{"id":"a1b2c3d4e5f6","event":"message","message":"${'\\u003c'.repeat(40_000)}"}`]],
  ['gotify: { url: "URL", token: env:K }', ['{"id":25,"appid":5,"message":"text"}']],
  ['telegram: { url: "URL", token: env:K, chat: 1 }', ['{"ok":true,"result":{"message_id":7}}']],
  ['discord: env:T', ['', '{"id":"1100000000000000000","type":0}']],
  [
    'slack: env:T',
    [
      'ok',
      '',
      '{"ok":true}',
      '{"success":true}',
      '{"result":"success","msg":""}',
      '{"status":"OK"}',
      '{"id":"7"}',
      '{"name":"spaces/a/messages/b","text":"text"}',
    ],
  ],
] as const)
  test(`${setting.split(':')[0]}: a message is delivered only if the service confirms it`, async (t) => {
    const sendWith = async (status: number, reply: string): Promise<void> => {
      const url = `http://127.0.0.1:${(await web(t, status, reply)).port}/topic`;
      await send(target(t, setting.replace('URL', url)), { T: url, K: TOKEN });
    };
    for (const receipt of receipts) await sendWith(receipt === '' ? 204 : 200, receipt);
    for (const reply of [SIGN_IN_PAGE, '{"login":"required"}', ''])
      await assert.rejects(sendWith(200, reply), { name: 'FailedError', message: /does not confirm/ });
  });

test('slack: JSON that reports an error is no delivery', async (t) => {
  for (const reply of [
    '{"ok":false}',
    '{"ok":false,"id":1,"error":{"code":7}}',
    '{"success":false,"id":1}',
    '{"result":"error","msg":"Invalid API key"}',
    '{"id":"web.incoming_webhook.invalid.app_error","status_code":400}',
    '{"id":1,"error":"unauthorized"}',
    '{}',
  ]) {
    const { port } = await web(t, 200, reply);
    const sending = send(target(t, 'slack: env:T'), { T: `http://127.0.0.1:${port}/${KEY}` });
    await assert.rejects(sending, { name: 'FailedError' }, reply);
  }
});

test('a token and a URL are sent without the spaces around them', async (t) => {
  const { port, heard } = await web(t, 200, '{"id":"a1"}');
  const env = { T: ` http://127.0.0.1:${port}/topic `, K: `\uFEFF${TOKEN}\t` };
  await send(target(t, 'ntfy: { url: env:T, token: env:K }'), env);
  assert.equal(heard[0]?.headers['authorization'], `Bearer ${TOKEN}`);
});

test('webhook: any response with a success status counts as delivered', async (t) => {
  const { port, heard } = await web(t, 200, SIGN_IN_PAGE);
  await send(target(t, `webhook: "http://127.0.0.1:${port}/"`));
  assert.equal(heard.length, 1);
});

test('detects a rejection in the body of a 200 response', async (t) => {
  const nested = await web(t, 200, '{"ok":false,"error":{"code":7}}');
  await assert.rejects(send(target(t, `webhook: "http://127.0.0.1:${nested.port}/"`)), /ok: false/);
  const { port } = await web(t, 200, '{"ok":false,"error":"channel_not_found"}');
  await assert.rejects(send(target(t, `webhook: "http://127.0.0.1:${port}/"`)), {
    message: 'cannot notify webhook (webhook): the service responded "channel_not_found"',
  });
});

test('reports a refused connection or an error response in one sentence, without the secret', async (t) => {
  const refused = await closedPort();
  await assert.rejects(send(target(t, `webhook: "http://127.0.0.1:${refused}/"`)), {
    name: 'FailedError',
    message: /^cannot notify webhook \(webhook\): .*(ECONNREFUSED|refused)/,
  });
  const { port } = await web(t, 403, 'forbidden: \u001b[31mbad token');
  await assert.rejects(send(target(t, 'slack: env:T'), { T: `http://127.0.0.1:${port}/${KEY}` }), {
    message: 'cannot notify slack (slack): HTTP 403 (forbidden: bad token)',
  });
  await assert.rejects(send(target(t, 'slack: env:T'), { T: KEY }), {
    message: 'cannot notify slack (slack): the secret does not contain an http(s) URL',
  });
  await assert.rejects(send(target(t, 'slack: env:T')), {
    message: /the environment variable T, which the inventory references as a secret, is not set/,
  });
});

test('times out if a server never responds or sends one byte a second', { timeout: 60_000 }, async (t) => {
  const sockets: Socket[] = [];
  const silent = await rawServer(t, (socket) => void sockets.push(socket.resume()));
  const slow = await rawServer(t, (socket) => {
    const timer = setInterval(() => socket.write('2'), 1000);
    socket.on('close', () => clearInterval(timer)).on('error', () => undefined);
  });
  // The clock runs 20 times faster, so that the test does not wait for the 10 s timeout.
  const runtime = systemRuntime({});
  const clock = {
    ...runtime.clock,
    sleep: (ms: number, signal?: AbortSignal) => runtime.clock.sleep(ms / 20, signal),
  };
  for (const to of [
    `webhook: "http://127.0.0.1:${silent}/"`,
    `webhook: "http://127.0.0.1:${slow}/"`,
    email(`smtp://127.0.0.1:${silent}`, ', plaintext: true'),
    email(`smtp://127.0.0.1:${slow}`, ', plaintext: true'),
  ])
    await assert.rejects(deliver(target(t, to), MESSAGE, { ...runtime, clock }), {
      name: 'FailedError',
      message: /^cannot notify .*: no response within 10 s/,
    });
  await eventually(
    'connections are closed',
    () => sockets.every((socket) => socket.destroyed || socket.readableEnded),
    10_000,
  );
});

test('an aborted run does not wait for the server', async (t) => {
  const silent = await rawServer(t, () => undefined);
  const controller = new AbortController();
  const sending = deliver(
    target(t, `webhook: "http://127.0.0.1:${silent}/"`),
    MESSAGE,
    systemRuntime({}),
    controller.signal,
  );
  setTimeout(() => controller.abort(new Error('interrupted')), 50);
  await assert.rejects(sending, /interrupted|aborted/);
});

test('reads a secret from a file', async (t) => {
  const { port, heard } = await web(t);
  const dir = folder(t, { 'a.yaml': 'notify: { to: [{ discord: "file:discord.secret" }] }\n' });
  writeFileSync(join(dir, 'discord.secret'), `http://127.0.0.1:${port}/${TOKEN}\n`, { mode: 0o600 });
  const [to] = loadInventory(dir).notify.to;
  assert.ok(to !== undefined);
  await send(to);
  assert.equal(heard[0]?.line, `POST /${TOKEN}`);
});
