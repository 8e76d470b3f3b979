import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { test, type TestContext } from 'node:test';
import { decode, encode, type Answer, type Packet } from 'dns-packet';
import { HANG_MS, closedPort, outerAddress, probe } from '../../../support/observe/probe-helpers.ts';

/** A UDP server on loopback; `reply` returns the bytes of a response, or null for none. */
async function dnsServer(t: TestContext, reply: (query: Packet) => Buffer | null): Promise<number> {
  const socket = createSocket('udp4');
  socket.on('message', (message, from) => {
    const bytes = reply(decode(message));
    if (bytes !== null) socket.send(bytes, from.port, from.address);
  });
  await new Promise<void>((resolve) => {
    socket.bind(0, '127.0.0.1', resolve);
  });
  t.after(() => socket.close());
  return socket.address().port;
}

function answer(query: Packet, rcode: number, answers: Answer[] = []): Buffer {
  const { id = 0, questions = [] } = query;
  // Response, recursion desired and available, and the code in the lowest four bits.
  return encode({ type: 'response', id, flags: 0x0180 | rcode, questions, answers });
}

function ask(port: number, more: { name?: string; type?: 'A' | 'TXT' | 'SOA'; timeoutMs?: number } = {}) {
  const { name = 'example.org', type = 'A', timeoutMs = HANG_MS } = more;
  return probe({ kind: 'dns', server: '127.0.0.1', port, name, type }, { timeoutMs });
}

test('sends the query as given, and passes on a record', async (t) => {
  const asked: string[] = [];
  const port = await dnsServer(t, (query) => {
    const [question] = query.questions ?? [];
    asked.push(`${question?.type ?? ''} ${question?.name ?? ''}`);
    return answer(query, 0, [
      question?.type === 'TXT'
        ? { type: 'TXT', name: 'example.org', data: ['hello'] }
        : { type: 'A', name: 'example.org', ttl: 60, data: '10.0.0.1' },
    ]);
  });
  const result = await ask(port);
  assert.equal(result.ok, true, result.reason);
  assert.equal(result.answered, true);
  assert.equal((await ask(port, { type: 'TXT' })).ok, true);
  assert.deepEqual(asked, ['A example.org', 'TXT example.org']);
});

test('every response is a sign of life, whatever its code', async (t) => {
  for (const [rcode, reason] of [
    [0, 'no A record for example.org'],
    [1, /^FORMERR/],
    [2, 'SERVFAIL'],
    [3, 'NXDOMAIN for example.org'],
    [4, /^NOTIMP/],
    [5, /^REFUSED/],
  ] as const) {
    const port = await dnsServer(t, (query) => answer(query, rcode));
    const result = await ask(port);
    assert.deepEqual([result.ok, result.answered], [false, true], `rcode ${rcode}: ${result.reason}`);
    if (typeof reason === 'string') assert.equal(result.reason, reason);
    else assert.match(result.reason, reason);
  }
});

test('times out if the server does not respond', async (t) => {
  const port = await dnsServer(t, () => null);
  const result = await ask(port, { timeoutMs: 200 });
  assert.deepEqual([result.ok, result.answered, result.latencyMs], [false, false, null]);
  assert.equal(result.reason, 'no response within 200 ms');
});

test('a refusal on loopback is not a sign of life', async () => {
  const result = await ask(await closedPort());
  assert.deepEqual([result.ok, result.answered, result.reason], [false, false, 'connection refused']);
});

test('a refusal by any other address is a sign of life', async (t) => {
  const server = outerAddress();
  if (server === undefined) return t.skip('this machine has no address but loopback');
  const result = await probe({
    kind: 'dns',
    server,
    port: await closedPort(),
    name: 'example.org',
    type: 'A',
  });
  assert.deepEqual([result.ok, result.answered, result.reason], [false, true, 'connection refused']);
});

test('a server given by name is looked up', async (t) => {
  const port = await dnsServer(t, (query) => answer(query, 3));
  const spec = { kind: 'dns', server: 'localhost', port, name: 'example.org', type: 'A' } as const;
  const result = await probe(spec);
  // localhost may be ::1 first, where nothing listens.
  assert.ok(['NXDOMAIN for example.org', 'connection refused'].includes(result.reason), result.reason);
});

test('a response counts although the process was too busy to read it in time', async (t) => {
  let isBusy = true;
  const port = await dnsServer(t, (query) => {
    // The response is sent first. The resolver's own timer cannot be mocked.
    if (isBusy) setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100));
    isBusy = false;
    return answer(query, 0, [{ type: 'A', name: 'example.org', ttl: 60, data: '10.0.0.1' }]);
  });
  const spec = { kind: 'dns', server: '127.0.0.1', port, name: 'example.org', type: 'A' } as const;
  let isOver = false;
  const { ok, reason } = await probe(spec, { timeoutMs: 300, timesOutWhen: () => isOver });
  isOver = true;
  assert.equal(ok, true, reason);
});
