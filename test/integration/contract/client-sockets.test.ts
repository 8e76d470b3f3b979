/**
 * Checks faults on the wire with real sockets: the client must report correctly whether a request may have been carried out,
 * and must send a POST only once.
 */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { after, before, test } from 'node:test';
import { inspect } from 'node:util';
import type { PveApi } from '../../../lib/pve/api.ts';
import { RequestError } from '../../../lib/pve/http/failure.ts';
import { endpointDispatcher } from '../../../lib/system/dispatcher.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { PveError } from '../../../lib/util/errors.ts';
import {
  client,
  json,
  SECRET,
  serve,
  serveTls,
  TOKEN,
  UPID,
  type Handler,
  type TestServer,
} from '../../support/pve/harness.ts';
import { rawServer } from './raw-server.ts';

const JSON_TYPE = { 'content-type': 'application/json;charset=UTF-8' };
let answer: Handler = () => undefined;
let onConnection: ((socket: Socket) => void) | null = null;
let tls: TestServer & { ca: string };

before(async () => {
  tls = await serveTls((request, response, body) => answer(request, response, body));
  tls.server.on('connection', (socket: Socket) => onConnection?.(socket));
});
after(() => tls.close());

/** Runs a call against an HTTPS server with this fault, and returns the call's error. */
async function fault(
  handler: Handler,
  call: (api: PveApi) => Promise<unknown>,
  timeoutMs = 20_000,
): Promise<RequestError> {
  const api = client([tls.endpoint], { ca: tls.ca, timeoutMs });
  try {
    // A handshake can take longer than the tested deadline, so it is done before.
    if (onConnection === null) {
      answer = (_, response) => json(response, { version: '8.4.21' });
      await api.version({ timeoutMs: 20_000 });
    }
    answer = handler;
    tls.seen.length = 0;
    return await rejected(call(api));
  } finally {
    await api.close();
    onConnection = null;
  }
}

async function rejected(promise: Promise<unknown>): Promise<RequestError> {
  const error: unknown = await promise.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert(error instanceof RequestError, `no RequestError: ${String(error)}`);
  // No secret appears in an error, not even in its cause.
  for (const text of [inspect(error, { depth: 8, showHidden: true }), error.hint ?? '', error.raw])
    assert(!textOf(text).includes(SECRET), textOf(text));
  assert(!/\n/.test(error.message), 'the message has more than one line');
  return error;
}

const start = (api: PveApi): Promise<string> => api.start('pve1', 101);
const version = (api: PveApi): Promise<string> => api.version();

interface Case {
  readonly name: string;
  readonly handler: Handler;
  readonly message: RegExp;
  readonly timeoutMs?: number;
}

/** After each of these faults, a write may have been carried out. */
const CASES: readonly Case[] = [
  {
    name: 'JSON cut short by the server',
    handler: (_, response) => response.writeHead(200, JSON_TYPE).end('{"data":"UPID:pve1:00'),
    message: /is truncated or invalid JSON/,
  },
  {
    name: 'connection lost in the middle of the body',
    handler: (_, response) => {
      response.writeHead(200, { ...JSON_TYPE, 'content-length': 100 });
      response.write('{"data":', () => response.socket?.destroy());
    },
    message: /no complete response from .*: (connection lost|the response was truncated)/,
  },
  {
    name: 'an HTML 502 of a proxy',
    handler: (_, response) =>
      response.writeHead(502, 'Bad Gateway', { 'content-type': 'text/html' }).end('<html>nginx</html>'),
    message: /Bad Gateway/,
  },
  {
    name: 'a web page',
    handler: (_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end('<!DOCTYPE html>'),
    message: / is a web page, not JSON, so this is not a Proxmox VE API/,
  },
  {
    name: 'JSON of something else',
    handler: (_, response) => response.writeHead(200, JSON_TYPE).end('{"status":"ok"}'),
    message: /has no "data" field, so this is not a Proxmox VE API/,
  },
  {
    name: 'a body that never ends',
    handler: (_, response) => {
      response.writeHead(200, JSON_TYPE);
      const timer = setInterval(() => response.write(' '), 20);
      response.on('close', () => clearInterval(timer));
    },
    message: /no complete response from .*: no response within 1 s/,
    timeoutMs: 1000,
  },
  {
    name: 'no response at all',
    handler: () => undefined,
    message: /no complete response from .*: no response within 1 s/,
    timeoutMs: 1000,
  },
  {
    name: 'a reset after the request',
    handler: (_, response) => response.socket?.destroy(),
    message: /no complete response from .*: connection lost/,
  },
];
for (const { name, handler, message, timeoutMs } of CASES) {
  test(`${name}: a write is sent once, and its outcome is unknown`, async () => {
    const error = await fault(handler, start, timeoutMs);
    assert.match(error.message, message);
    assert.equal(error.outcome, 'unknown');
    assert.deepEqual(tls.seen, ['POST /api2/json/nodes/pve1/lxc/101/status/start']);
  });
  test(`${name}: a read fails`, async () => {
    assert.match((await fault(handler, version, timeoutMs)).message, message);
  });
}

test('stops reading a 50 MB response', async () => {
  let written = 0;
  const chunk = Buffer.alloc(1024 * 1024, ' ');
  const error = await fault((_, response) => {
    response.writeHead(200, JSON_TYPE);
    const push = (): void => {
      if (written >= 50 || response.destroyed) return;
      written++;
      response.write(chunk, push);
    };
    push();
  }, version);
  assert.match(error.message, /larger than 10 MiB/);
  assert(written < 50, `${written} MiB were read`);
});

test('a 595 with an empty body counts as not sent', async () => {
  const error = await fault(
    (_, response) => response.writeHead(595, 'No route to host', { connection: 'close' }).end(),
    start,
  );
  assert.deepEqual([error.outcome, error.status], ['not-sent', 595]);
  assert.match(error.message, /cannot reach node pve1 \(595 No route to host\)/);
});

test('a delayed 401 is reported as an authentication failure', async () => {
  const error = await fault(
    (_, response) =>
      setTimeout(() => response.writeHead(401, 'No ticket', { connection: 'close' }).end(), 300),
    start,
  );
  assert.deepEqual([error.outcome, error.status, error.failure], ['refused', 401, 'auth']);
});

test('redacts the token when a server echoes it', async () => {
  const error = await fault((request, response) => {
    const echo = String(request.headers.authorization);
    assert.equal(echo, `PVEAPIToken=${TOKEN}`);
    response
      .writeHead(400, `bad header ${echo}`, JSON_TYPE)
      .end(JSON.stringify({ data: null, message: echo, errors: { a: echo } }));
  }, start);
  assert.match(error.message, /proxwarden@pve!cli=\*\*\*/);
});

test('a reset before the TLS handshake counts as not sent', async () => {
  onConnection = (socket) => socket.destroy();
  const error = await fault(() => undefined, start);
  assert.equal(error.outcome, 'not-sent');
  assert.match(error.message, /cannot reach https:\/\/127\.0\.0\.1/);
  assert.equal(tls.seen.length, 0);
});

test('sends nothing to a server with an untrusted certificate', async () => {
  tls.seen.length = 0;
  const api = client([tls.endpoint]);
  const error = await rejected(start(api));
  assert.deepEqual([error.outcome, error.failure], ['not-sent', 'tls']);
  assert.equal((await api.endpointView(tls.endpoint)).failure, 'tls');
  assert.equal(tls.seen.length, 0);
  await api.close();
});

test('sends requests only to a server with the pinned fingerprint', async () => {
  answer = (_, response) => json(response, { version: '8.4.21' });
  tls.seen.length = 0;
  const sha256 = [new X509Certificate(tls.ca).fingerprint256];
  const right = client([tls.endpoint], {
    tls: { kind: 'fingerprint', sha256 },
    dispatcher: endpointDispatcher,
  });
  assert.equal(await right.version(), '8.4.21');
  await right.close();
  const wrong = client([tls.endpoint], {
    tls: { kind: 'fingerprint', sha256: ['AB'.repeat(32)] },
    dispatcher: endpointDispatcher,
  });
  const error = await rejected(start(wrong));
  assert.deepEqual([error.outcome, error.failure], ['not-sent', 'tls']);
  assert.match(error.message, /fingerprint/);
  assert.equal((await wrong.endpointView(tls.endpoint)).failure, 'tls');
  assert.equal(await wrong.nodeAnswers('pve1'), false);
  assert.equal(tls.seen.length, 1);
  await wrong.close();
});

test('reports that a plain HTTP port does not support TLS', async () => {
  const plain = await serve(() => undefined);
  const api = client([plain.endpoint.replace('http:', 'https:')]);
  const error = await rejected(start(api));
  assert.equal(error.outcome, 'not-sent');
  assert.match(error.message, /does not use TLS/);
  await api.close();
  await plain.close();
});

test('a connection timeout counts as not sent', async (t) => {
  // The TCP connection succeeds, but the TLS handshake gets no response.
  const mute = await rawServer(() => undefined);
  const api = client([mute.endpoint.replace('http:', 'https:')], { timeoutMs: 1000 });
  t.after(async () => {
    await api.close();
    await mute.close();
  });
  const error = await rejected(start(api));
  assert.deepEqual([error.outcome, error.failure], ['not-sent', 'timeout']);
  assert.match(error.message, /no connection within 1 s/);
});

const OK = `HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: 22\r\nconnection: keep-alive\r\n\r\n{"data":{"version":8}}`;

test('does not resend a POST after the server closes a keep-alive connection', async (t) => {
  let posts = 0;
  let connections = 0;
  const server = await rawServer((socket) => {
    connections++;
    socket.on('data', (data: Buffer) => {
      if (!data.toString().startsWith('POST')) return socket.write(OK);
      posts++;
      return socket.destroy();
    });
  });
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  await api.version();
  // The connection is free again only after this.
  await new Promise(setImmediate);
  const error = await rejected(start(api));
  assert.equal(error.outcome, 'unknown');
  // If the library tried again, it would do so at once.
  await new Promise((resolve) => setTimeout(resolve, 100));
  assert.deepEqual([posts, connections], [1, 1]);
});

test('sends each concurrent POST at most once when connections break', async (t) => {
  const posts = new Map<string, number>();
  const server = await rawServer((socket) => {
    socket.on('data', (data: Buffer) => {
      const [line] = data.toString().split('\r\n');
      posts.set(line ?? '', (posts.get(line ?? '') ?? 0) + 1);
      socket.resetAndDestroy();
    });
  });
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  const errors = await Promise.all(
    Array.from({ length: 20 }, (_, index) => rejected(api.start('pve1', 1000 + index))),
  );
  await new Promise((resolve) => setTimeout(resolve, 100));
  assert(errors.every((error) => error.outcome === 'unknown'));
  assert.deepEqual([posts.size, [...posts.values()].every((count) => count === 1)], [20, true]);
});

test('never sends a POST twice to a server that closes idle connections', async (t) => {
  let posts = 0;
  const upid = JSON.stringify({ data: UPID });
  const server = await rawServer((socket) => {
    socket.on('data', (data: Buffer) => {
      if (data.toString().startsWith('POST')) {
        posts++;
        socket.end(
          `HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: ${upid.length}\r\n\r\n${upid}`,
        );
      } else socket.end(OK);
    });
  });
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  for (let round = 0; round < 20; round++) {
    posts = 0;
    await api.version();
    if (round % 2 === 0) await new Promise(setImmediate);
    const result = await start(api).catch((error: unknown) => error);
    if (result === UPID) assert.equal(posts, 1);
    else {
      assert(result instanceof PveError);
      assert(posts <= 1);
      if (result.outcome === 'not-sent') assert.equal(posts, 0);
    }
  }
});

test('requests still succeed after these faults', async () => {
  answer = (_, response) => json(response, { version: '8.4.21' });
  const api = client([tls.endpoint], { ca: tls.ca });
  assert.equal(await api.version(), '8.4.21');
  await api.close();
});
