/**
 * Sends the client bytes that no Proxmox VE sends. Each case must lead to a clear error or a sane default, in time, and without
 * a second request.
 */

import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { PveApi } from '../../../lib/pve/api.ts';
import { RequestError } from '../../../lib/pve/http/failure.ts';
import { textOf } from '../../../lib/util/advice.ts';
import type { Clock } from '../../../lib/util/clock.ts';
import { client, json, SECRET, serve } from '../../support/pve/harness.ts';
import { rawServer } from './raw-server.ts';

const TYPE = 'content-type: application/json;charset=UTF-8\r\n';

/** Writes bytes, and signals when the client's deadline expires, so that no machine is too slow for the test. */
type Behaviour = (write: (bytes: string | Buffer) => boolean, expire: () => void) => void;

function deadlineByHand(): Clock & { expire: () => void } {
  let over: () => void = () => undefined;
  const deadline = new Promise<void>((resolve) => {
    over = resolve;
  });
  return { now: () => Date.now(), sleep: () => deadline, expire: () => over() };
}

/** Returns the client's result for these bytes, and how many requests it made. */
async function answeredWith<T>(
  bytes: string | Buffer | Behaviour,
  call: (api: PveApi) => Promise<T>,
): Promise<{ result: T | RequestError; requests: number }> {
  let requests = 0;
  const clock = deadlineByHand();
  const server = await rawServer((socket) => {
    socket.on('data', () => {
      requests++;
      const write = (text: string | Buffer): boolean => !socket.destroyed && socket.write(text);
      if (typeof bytes === 'function') bytes(write, clock.expire);
      else socket.end(bytes);
    });
  });
  const api = client([server.endpoint], { clock });
  try {
    const result = await call(api).catch((error: unknown) => {
      assert(error instanceof RequestError, `no RequestError: ${String(error)}`);
      return error;
    });
    return { result, requests };
  } finally {
    await api.close();
    await server.close();
  }
}

const version = (api: PveApi): Promise<string> => api.version();
const start = (api: PveApi): Promise<string> => api.start('pve1', 101);

function http(head: string, body: string | Buffer = '', status = '200 OK', protocol = 'HTTP/1.1'): Buffer {
  return Buffer.concat([Buffer.from(`${protocol} ${status}\r\n${head}\r\n`), Buffer.from(body)]);
}

function withLength(body: string | Buffer, head = TYPE): Buffer {
  return http(`${head}content-length: ${Buffer.byteLength(body)}\r\n`, body);
}

/** Repeats a few bytes until the client disconnects. Its deadline comes after some of them. */
function drip(first: string, more: string): Behaviour {
  return (write, expire) => {
    write(first);
    let drops = 0;
    const timer = setInterval(() => {
      if (!write(more)) clearInterval(timer);
      drops++;
      if (drops === 5) expire();
    }, 10);
    timer.unref();
  };
}

interface World {
  readonly bytes: string | Buffer | Behaviour;
  readonly says: RegExp;
}

const BAD: Readonly<Record<string, World>> = {
  'headers that never end': {
    bytes: drip(`HTTP/1.1 200 OK\r\n${TYPE}`, 'x-slow: 1\r\n'),
    says: /no complete response from .*: no response within 5 s/,
  },
  'a status line that never ends': {
    bytes: drip('HTTP/1.1 2', '0'),
    says: /no complete response from .*: /,
  },
  'a body that trickles forever': {
    bytes: drip(`HTTP/1.1 200 OK\r\n${TYPE}transfer-encoding: chunked\r\n\r\n`, '1\r\n \r\n'),
    says: /no complete response from .*: no response within 5 s/,
  },
  'endless informational responses': {
    bytes: drip('', 'HTTP/1.1 102 Processing\r\n\r\n'),
    says: /no complete response from .*: /,
  },
  'chunked garbage': {
    bytes: http(`${TYPE}transfer-encoding: chunked\r\n`, 'zz\r\n{"data":1}\r\n0\r\n\r\n'),
    says: /no complete response from .*: invalid HTTP response/,
  },
  'no HTTP at all': { bytes: 'SSH-2.0-OpenSSH_9.2\r\n', says: /invalid HTTP response/ },
  'a content length that is not a number': {
    bytes: http(`${TYPE}content-length: many\r\n`, '{"data":1}'),
    says: /invalid HTTP response/,
  },
  'two different lengths': {
    bytes: http(`${TYPE}content-length: 10\r\ncontent-length: 11\r\n`, '{"data":1}'),
    says: /no complete response from .*: /,
  },
  'the connection closed in mid-body': {
    bytes: http(`${TYPE}content-length: 500\r\n`, '{"data":{"ver'),
    says: /no complete response from .*: (connection lost|the response was truncated)/,
  },
  'the connection closed in a chunk': {
    bytes: http(`${TYPE}transfer-encoding: chunked\r\n`, '40\r\n{"data":{"ver'),
    says: /no complete response from .*: (connection lost|the response was truncated)/,
  },
  'a header of a megabyte': {
    bytes: http(`x-big: ${'x'.repeat(1024 * 1024)}\r\n${TYPE}`, '{}'),
    says: /no complete response from .*: the response has too many headers/,
  },
  'unrequested gzip': {
    bytes: withLength(gzipSync('{"data":{"version":"8.4"}}'), `${TYPE}content-encoding: gzip\r\n`),
    says: /the response from .* is compressed \(gzip\), which was not requested/,
  },
  'a gzip bomb': {
    bytes: withLength(gzipSync(Buffer.alloc(50_000_000, ' ')), `${TYPE}content-encoding: gzip\r\n`),
    says: /the response from .* is compressed \(gzip\), which was not requested/,
  },
  'another content type': {
    bytes: withLength('{"data":{"version":"8.4"}}', 'content-type: text/plain\r\n'),
    says: /the response from .* is of type text\/plain, not JSON/,
  },
  'no content type': {
    bytes: withLength('{"data":{"version":"8.4"}}', ''),
    says: /the response from .* is of unknown type, not JSON/,
  },
  'an empty body with status 200': { bytes: withLength(''), says: /is truncated or invalid JSON/ },
  'no content': {
    bytes: http('', '', '204 No Content'),
    says: /the response from .* has status 204/,
  },
  'unclosed nesting': {
    bytes: withLength(`{"data":${'['.repeat(200_000)}`),
    says: /is truncated or invalid JSON/,
  },
  'NUL bytes': { bytes: withLength(Buffer.alloc(100)), says: /is truncated or invalid JSON/ },
  'the response to a different request': {
    bytes: withLength('{"data":[{"vmid":101}]}'),
    says: /has an unexpected format/,
  },
  'a redirect to another host': {
    bytes: http('location: https://evil.example/\r\ncontent-length: 0\r\n', '', '302 Found'),
    says: /responds with a redirect \(302\), which the Proxmox VE API never does/,
  },
  'a login page of a proxy': {
    bytes: withLength('<!doctype html><title>Login</title>', 'content-type: text/html\r\n'),
    says: / is a web page, not JSON/,
  },
  'a 503 of a load balancer, as JSON': {
    bytes: http(`${TYPE}content-length: 26\r\n`, '{"error":"no backend left"}', '503 Service Unavailable'),
    says: /Service Unavailable/,
  },
  'a 504 without a reason': {
    bytes: http('content-length: 0\r\n', '', '504 '),
    says: /responds with 504, which comes from a proxy in front of the API/,
  },
};

for (const [name, { bytes, says }] of Object.entries(BAD))
  test(`${name} gives a one-line error without a retry`, async () => {
    const read = await answeredWith(bytes, version);
    assert(read.result instanceof RequestError, `the client accepted it: ${String(read.result)}`);
    assert.match(read.result.message, says);
    assert.doesNotMatch(read.result.message, /\n|undefined|\[object|HPE_|UND_ERR/);
    assert(!`${read.result.message}${textOf(read.result.hint ?? '')}`.includes(SECRET));
    assert.equal(read.requests, 1);
    const write = await answeredWith(bytes, start);
    assert(write.result instanceof RequestError);
    // A redirect comes from a server that did not carry out the request. Any other response may come from a proxy that has
    // forwarded it.
    assert.equal(write.result.outcome, /redirect/.test(name) ? 'refused' : 'unknown');
    assert.equal(write.requests, 1);
  });

test('accepts unusual but complete responses', async () => {
  const odd: Readonly<Record<string, Buffer>> = {
    'HTTP/1.0, ended by closing the connection': http(
      TYPE,
      '{"data":{"version":"8.4.21"}}',
      '200 OK',
      'HTTP/1.0',
    ),
    'the same header twice': withLength(
      '{"data":{"version":"8.4.21"}}',
      `${TYPE}set-cookie: a=1\r\nset-cookie: b=2\r\n${TYPE}`,
    ),
    'invalid UTF-8 in an unused field': withLength(
      Buffer.concat([
        Buffer.from('{"data":{"version":"8.4.21","repoid":"'),
        Buffer.from([0xff, 0xfe, 0xc0]),
        Buffer.from('"}}'),
      ]),
    ),
    'unknown keys': withLength('{"data":{"version":"8.4.21","new":{"a":[1]}},"total":1,"x":null}'),
    'one byte at a time': http(
      `${TYPE}transfer-encoding: chunked\r\n`,
      `${Array.from('{"data":{"version":"8.4.21"}}')
        .map((c) => `1\r\n${c}\r\n`)
        .join('')}0\r\n\r\n`,
    ),
  };
  for (const [name, bytes] of Object.entries(odd))
    assert.equal((await answeredWith(bytes, version)).result, '8.4.21', name);
});

test('a failed TLS handshake counts as not sent', async () => {
  const breaks: readonly ((socket: Socket) => void)[] = [
    (socket) => socket.once('data', () => socket.destroy()),
    (socket) => socket.once('data', () => socket.resetAndDestroy()),
    // A fatal alert: handshake_failure.
    (socket) => socket.once('data', () => socket.end(Buffer.from([0x15, 3, 3, 0, 2, 2, 40]))),
    (socket) => socket.once('data', () => socket.end(Buffer.alloc(200, 0x16))),
  ];
  for (const onSocket of breaks) {
    const server = await rawServer(onSocket);
    const api = client([server.endpoint.replace('http:', 'https:')]);
    try {
      const error: unknown = await api.start('pve1', 101).catch((reason: unknown) => reason);
      assert(error instanceof RequestError);
      assert.equal(error.outcome, 'not-sent');
      assert.match(error.message, /^start of CT 101 on pve1: cannot reach https:\/\/127/);
      assert.doesNotMatch(error.message, /\n|error:|ssl3_|\.c:\d/);
    } finally {
      await api.close();
      await server.close();
    }
  }
});

test('never follows a redirect, so no other host gets the token', async (t) => {
  const other = await serve((_, response) => json(response, { version: '8.4.21' }));
  t.after(() => other.close());
  for (const status of [301, 302, 303, 307, 308]) {
    const bytes = http(
      `location: ${other.endpoint}/api2/json/version\r\ncontent-length: 0\r\n`,
      '',
      `${status} Moved`,
    );
    const { result } = await answeredWith(bytes, version);
    assert(result instanceof RequestError);
    assert.match(result.message, /redirect/);
  }
  assert.deepEqual(other.seen, []);
});

test('a read moves on to the next endpoint after a malformed HTTP response', async (t) => {
  const good = await serve((_, response) => json(response, { version: '8.4.21' }));
  t.after(() => good.close());
  const worlds = ['chunked garbage', 'no HTTP at all', 'a header of a megabyte'];
  for (const name of worlds) {
    const world = BAD[name];
    assert(world !== undefined);
    const clock = deadlineByHand();
    const bad = await rawServer((socket) => {
      socket.on('data', () => {
        if (typeof world.bytes !== 'function') return socket.end(world.bytes);
        return world.bytes((text) => !socket.destroyed && socket.write(text), clock.expire);
      });
    });
    const api = client([bad.endpoint, good.endpoint], { clock });
    try {
      assert.equal(await api.version(), '8.4.21', name);
    } finally {
      await api.close();
      await bad.close();
    }
  }
});

test('does not invent values for fields that an older version omits', async (t) => {
  const replies: Record<string, unknown> = {
    '/cluster/status': [{ type: 'node', name: 'pve1', local: 1, online: 1 }],
    '/cluster/resources': [
      { type: 'node', node: 'pve1', status: 'unknown' },
      { type: 'lxc', node: 'pve1', vmid: 101, id: 'lxc/101' },
      { type: 'storage', node: 'pve1', storage: 'nas', status: 'unknown', shared: 1, content: 'backup' },
      { type: 'storage', node: 'pve1', storage: 'odd' },
      { type: 'something new', id: 'x' },
    ],
  };
  const server = await serve((request, response) => {
    const path = (request.url ?? '').replace('/api2/json', '').split('?')[0] ?? '';
    json(response, replies[path] ?? null);
  });
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  const view = await api.endpointView(server.endpoint);
  assert.deepEqual([view.ok, view.standalone, view.quorate, view.node], [true, true, true, 'pve1']);
  const { nodes, guests, storages } = await api.resources();
  assert.deepEqual(
    [nodes[0]?.status, guests[0]?.status, guests[0]?.tags, storages[0]?.active],
    // A node that reports no storage status is no evidence that this storage is inactive.
    ['unknown', 'unknown', [], true],
  );
  assert.deepEqual(api.skipped(), [
    'reading the cluster’s resources: skipped an unreadable row (status of odd: is missing or unreadable)',
  ]);
  // A node without an online field does not count as offline.
  replies['/cluster/status'] = [
    { type: 'cluster', name: 'home' },
    { type: 'node', name: 'pve1' },
  ];
  const silent = await api.endpointView(server.endpoint);
  assert.deepEqual([silent.ok, silent.silent, silent.quorate, silent.nodes], [false, false, false, []]);
  assert.match(silent.error ?? '', /quorate of home: is missing or unreadable/);
});

test('does not read `"data":null` as an empty list, because an empty netstat is evidence', async (t) => {
  const server = await serve((_, response) => json(response, null));
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  const calls: readonly Promise<unknown>[] = [
    api.resources(),
    api.netstat('pve1'),
    api.haResources(),
    api.haGroups(),
    api.haMaintenance(),
    api.backups('pve1', 'nas'),
    api.tasks('pve1', { vmid: 101, since: 0 }),
    api.permissions(),
  ];
  for (const call of calls) await assert.rejects(call, /the response from .* has an unexpected format/);
});
