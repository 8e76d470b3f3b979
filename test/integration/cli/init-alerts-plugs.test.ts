/** `init` tests an alert target and each plug before it adds them, and keeps their secrets out of the inventory. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttps } from 'node:https';
import { createServer as createTcp } from 'node:net';
import { test, type TestContext } from 'node:test';
import * as z from 'zod';
import { offerAlertTarget } from '../../../lib/features/setup/cli/init/devices/alerts.ts';
import { offerPlugs } from '../../../lib/features/setup/cli/init/devices/plugs.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { readSecret } from '../../../lib/inventory/secrets.ts';
import { deliver } from '../../../lib/tell/notify/channels/deliver.ts';
import { messageText, testMessage } from '../../../lib/tell/notify/facts/message.ts';
import { password, tokenSecret } from '../../secrets.ts';
import { identity, listen } from '../../support/observe/probe-helpers.ts';
import { person } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';

/** A server that responds with `reply`, or with 404 where that is undefined. */
async function device(t: TestContext, reply: (url: string) => object | undefined) {
  const requests: { url: string; body: string }[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => void (body += chunk.toString()));
    request.on('end', () => {
      const url = request.url ?? '';
      requests.push({ url, body });
      const data = reply(url);
      response.writeHead(data === undefined ? 404 : 200).end(JSON.stringify(data ?? {}));
    });
  });
  return { host: `127.0.0.1:${await listen(t, server)}`, requests };
}

async function initialized(t: TestContext) {
  const { initContext, passwordFile } = await rootStage(t);
  const context = initContext('new', { passwordFile });
  return { context, result: await init(context) };
}

test('a target is added once it accepts a test alert', async (t) => {
  const { context, result } = await initialized(t);
  const [broken, ntfy] = [
    await device(t, () => undefined),
    await device(t, () => ({ id: 'a1', event: 'message' })),
  ];
  const topic = tokenSecret();
  const url = `http://${ntfy.host}/${topic}`;
  const page = 'https://status.example.org/';
  const answers = ['pigeon', 'ntfy', '', 'ntfy', `http://${broken.host}/x`, 'ntfy', url, 'no'];
  await offerAlertTarget(result, loadInventory(context.dir), {
    ...context,
    asker: person(...answers),
    flags: { ...context.flags, yes: false },
  });
  assert.deepEqual([broken.requests.length, ntfy.requests.length], [1, 1]);

  const [target, other] = loadInventory(context.dir, { env: {} }).notify.to;
  assert.ok(other === undefined && target?.via.kind === 'ntfy' && target.via.url.kind === 'file');
  assert.equal(readSecret(target.via.url, {}), url);
  assert.equal(statSync(target.via.url.path).mode & 0o777, 0o600);
  assert.ok(!`${readFileSync(result.file, 'utf8')}${context.told}`.includes(topic));

  await deliver({ ...target, statusPage: page }, testMessage(0), context.invocation.runtime);
  const sent = z.object({ click: z.string() }).parse(JSON.parse(ntfy.requests[1]?.body ?? ''));
  assert.equal(sent.click, page);
});

test('the link survives when a chat message is shortened', () => {
  const url = 'https://status.example.org/';
  const text = messageText({ ...testMessage(0), text: 'x'.repeat(500), url }, 100);
  assert.deepEqual([text.length, text.split('\n').at(-1)], [100, url]);
});

test('declining both offers leaves the file as it is', async (t) => {
  const { context, result } = await initialized(t);
  await offerAlertTarget(result, loadInventory(context.dir), {
    ...context,
    asker: person(''),
    flags: { ...context.flags, yes: false },
  });
  await offerPlugs(result, person(''), context);
  assert.equal(readFileSync(result.file, 'utf8'), result.text);
});

test('a plug is added only if it reports power on and belongs to no other node', async (t) => {
  const { context, result } = await initialized(t);
  const replies = (path: string, data: object) => device(t, (url) => (url === path ? data : undefined));
  const shelly = await replies('/rpc/Switch.GetStatus?id=1', { output: true });
  const off = await replies('/relay/0', { ison: false });
  const tasmota = await device(t, (url) => (url.startsWith('/cm') ? { POWER: 'ON' } : undefined));
  const secret = password('plug');
  const pve1 = [`${shelly.host}/2`, ''];
  const pve2 = [`${shelly.host}/2`, off.host, '', 'not a host', '', tasmota.host, secret];
  const pve3 = [shelly.host, '', ''];
  await offerPlugs(result, person('yes', ...pve1, ...pve2, ...pve3), context);

  const nodes = loadInventory(context.dir, { env: {} }).clusters['home']?.nodes ?? {};
  const fences = Object.values(nodes).map(({ fence }) =>
    fence.map((config) =>
      config.driver === 'http'
        ? [config.status.url, config.password === undefined ? null : readSecret(config.password, {})]
        : config.driver,
    ),
  );
  assert.deepEqual(fences, [
    [[`http://${shelly.host}/rpc/Switch.GetStatus?id=1`, null], 'manual'],
    [[`http://${tasmota.host}/cm?cmnd=Power`, secret], 'manual'],
    ['manual'],
  ]);
  assert.ok(!readFileSync(result.file, 'utf8').includes(secret));
  const urls = [shelly, off, tasmota].flatMap(({ requests }) => requests.map(({ url }) => url));
  assert.deepEqual(
    urls.filter((url) => /Set|turn=|%20/.test(url)),
    [],
  );
});

test('a Shelly that redirects to HTTPS is added with its fingerprint, if the operator trusts that', async (t) => {
  const { context, result } = await initialized(t);
  const id = await identity();
  const secure = createHttps(id, (_, response) => response.end('{"output":true}'));
  const plain = createServer((_, response) =>
    response.writeHead(307, { location: 'https://127.0.0.1/' }).end(),
  );
  // A real one uses the ports 80 and 443. Here one port serves both, by the first byte of a TLS handshake.
  const both = createTcp((socket) =>
    socket.once('readable', () => {
      const first: unknown = socket.read(1);
      socket.unshift(first instanceof Buffer ? first : '');
      (first instanceof Buffer && first[0] === 0x16 ? secure : plain).emit('connection', socket);
    }),
  );
  const host = `127.0.0.1:${await listen(t, both)}`;
  await offerPlugs(result, person('yes', host, 'no', host, 'yes', '', '', ''), context);
  const [plug] = loadInventory(context.dir, { env: {} }).clusters['home']?.nodes['pve1']?.fence ?? [];
  assert.deepEqual(plug?.driver === 'http' && [plug.status.url, plug.tls], [
    `https://${host}/rpc/Switch.GetStatus?id=0`,
    { kind: 'fingerprint', sha256: [new X509Certificate(id.cert).fingerprint256] },
  ]);
});
