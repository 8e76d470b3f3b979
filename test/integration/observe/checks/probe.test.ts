import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { runProbe } from '../../../../lib/observe/checks/probe.ts';
import { networkErrorCode, connectionFailure } from '../../../../lib/observe/probes/reasons.ts';
import { execFile } from '../../../../lib/system/exec.ts';
import { isLoopback } from '../../../../lib/util/address.ts';
import { systemClock, type Clock } from '../../../../lib/util/clock.ts';
import { findInHostsFile } from '../../../../lib/util/hosts-file.ts';
import { plainText, roughSpanText } from '../../../../lib/util/text.ts';
import {
  closedPort,
  listen,
  outerAddress,
  probe,
  rawServer,
  silentPort,
} from '../../../support/observe/probe-helpers.ts';

test('tcp: an accepted connection is ok', async (t) => {
  const port = await rawServer(t, () => undefined);
  const result = await probe({ kind: 'tcp', host: '127.0.0.1', port });
  assert.equal(result.ok, true);
  assert.equal(result.answered, true);
  assert.match(result.reason, /^responded in (\d+|less than 1) ms$/);
  assert.equal(typeof result.latencyMs, 'number');
  assert.deepEqual([result.probe, result.attempts], ['the probe', 1]);
});

test('tcp: a name is looked up', async (t) => {
  const port = await rawServer(t, () => undefined);
  assert.equal((await probe({ kind: 'tcp', host: 'localhost', port })).ok, true);
});

test('tcp: a refusal on loopback is not a sign of life', async () => {
  const port = await closedPort();
  for (const host of ['127.0.0.1', 'localhost']) {
    const result = await probe({ kind: 'tcp', host, port });
    assert.deepEqual(
      [result.ok, result.answered, result.latencyMs, result.reason],
      [false, false, null, 'connection refused'],
    );
  }
});

test('tcp: a refusal by any other address is a sign of life', async (t) => {
  const other = outerAddress();
  if (other === undefined) return t.skip('this machine has no address but loopback');
  const result = await probe({ kind: 'tcp', host: other, port: await closedPort() });
  assert.deepEqual([result.ok, result.answered, result.reason], [false, true, 'connection refused']);
  assert.equal(typeof result.latencyMs, 'number');
});

test('tcp: names that do not exist', async () => {
  const result = await probe({ kind: 'tcp', host: 'nowhere.invalid', port: 1 }, { timeoutMs: 1500 });
  assert.equal(result.ok, false);
  assert.equal(result.answered, false);
  // Without a network the look-up ends at the deadline, or because there is no name server.
  assert.match(
    result.reason,
    /^name not found: nowhere\.invalid|^no name server has answered for nowhere\.invalid within 1\.5 s$/,
  );
  assert.equal(result.unknown, true);
});

test('the attempts end with the first success; a sign of life in any of them counts', async (t) => {
  let connections = 0;
  let timeIsUp = (): void => undefined;
  // However slow this machine is, only the second attempt meets its deadline.
  const clock: Clock = {
    now: () => 0,
    sleep: (ms, signal) =>
      new Promise((resolve, reject) => {
        if (ms === 200) return resolve();
        timeIsUp = resolve;
        signal?.addEventListener('abort', () => reject(new Error('off')));
      }),
  };
  const port = await rawServer(t, (socket) => {
    connections += 1;
    if (connections < 2) socket.resetAndDestroy();
    else if (connections > 2) socket.end('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n');
    // The second connection is accepted, and its request gets no response.
    else socket.once('data', () => timeIsUp());
  });
  const url = `http://127.0.0.1:${port}/`;
  const spec = { kind: 'http', url, method: 'GET', status: [[200, 299]], insecure: false } as const;
  const ask = (attempts: number) =>
    runProbe({ ...spec, label: 'p', timeoutMs: 150, attempts }, { clock, exec: execFile, path: '' });
  const result = await ask(5);
  assert.deepEqual([result.ok, result.attempts, connections], [true, 3, 3]);
  connections = 0;
  const failed = await ask(2);
  assert.deepEqual([failed.ok, failed.answered, failed.latencyMs], [false, true, null]);
  assert.equal(failed.reason, 'connected, but no response within 150 ms');
});

test('pauses 200 ms between attempts, none after the last', async () => {
  const sleeps: number[] = [];
  const clock: Clock = {
    now: () => 5,
    sleep: (ms, signal) => {
      sleeps.push(ms);
      // The deadline never comes, and the pause is over at once.
      if (ms === 200) return Promise.resolve();
      return new Promise((_, reject) => signal?.addEventListener('abort', () => reject(new Error('off'))));
    },
  };
  const exec = () => Promise.resolve({ exitCode: 2, stdout: 'bad\n', stderr: '' });
  const spec = { kind: 'exec', path: '/p', args: [], label: 'p', timeoutMs: 1000, attempts: 3 } as const;
  const result = await runProbe(spec, { clock, exec, path: '' });
  assert.deepEqual(sleeps, [1000, 200, 1000, 200, 1000]);
  assert.deepEqual(result, {
    probe: 'p',
    ok: false,
    answered: false,
    latencyMs: null,
    reason: 'exit 2: bad',
    attempts: 3,
  });
});

test('an outer abort rejects with its reason, during an attempt and between two', async (t) => {
  const port = await rawServer(t, () => undefined);
  const controller = new AbortController();
  const spec = { kind: 'http', method: 'GET', status: [[200, 299]], insecure: false } as const;
  const hanging = probe(
    { ...spec, url: `http://127.0.0.1:${port}/` },
    { timeoutMs: 5000, signal: controller.signal },
  );
  const paused = probe(
    { kind: 'tcp', host: '127.0.0.1', port: await closedPort() },
    { attempts: 1000, signal: controller.signal },
  );
  setTimeout(() => controller.abort(new Error('enough')), 50);
  await assert.rejects(hanging, { message: 'enough' });
  await assert.rejects(paused, { message: 'enough' });
  await assert.rejects(probe({ kind: 'tcp', host: '127.0.0.1', port }, { signal: controller.signal }), {
    message: 'enough',
  });
});

test('an unresponsive address times out at its deadline, without a sign of life', async (t) => {
  const port = await silentPort(t);
  const waits: number[] = [];
  const clock: Clock = {
    now: () => 0,
    sleep: (ms, signal) => (waits.push(ms), systemClock.sleep(ms, signal)),
  };
  const spec = { kind: 'tcp', host: '127.0.0.1', port, label: 'tcp', timeoutMs: 300, attempts: 1 } as const;
  const result = await runProbe(spec, { clock, exec: execFile, path: '' });
  assert.deepEqual([result.ok, result.answered, result.latencyMs], [false, false, null]);
  assert.equal(result.reason, 'no response within 300 ms');
  assert.deepEqual(waits, [300]);
});

test('network and local errors are not a sign of life', () => {
  for (const [code, reason] of [
    ['EHOSTUNREACH', 'no route to host'],
    ['ENETUNREACH', 'network unreachable'],
    ['EMFILE', 'too many open files on this host'],
    ['EPERM', 'blocked by a firewall on this host'],
  ] as const) {
    const failure = connectionFailure(Object.assign(new Error('x'), { code }), '10.0.0.1');
    assert.deepEqual([failure.message, failure.alive], [reason, false]);
  }
});

test('of several addresses of a name, a refusal outweighs a timeout', () => {
  const refused = Object.assign(new Error('r'), { code: 'ECONNREFUSED', address: '10.0.0.1' });
  const silent = Object.assign(new Error('t'), { code: 'ETIMEDOUT', address: 'fd00::1' });
  const both = Object.assign(new AggregateError([silent, refused]), { code: 'ETIMEDOUT' });
  assert.equal(networkErrorCode(both), 'ECONNREFUSED');
  assert.equal(connectionFailure(both, 'pihole.lan').alive, true);
  const own = Object.assign(new Error('r'), { code: 'ECONNREFUSED', address: '::1' });
  assert.equal(connectionFailure(new AggregateError([own]), 'pihole.lan').alive, false);
});

test('recognizes every spelling of loopback', () => {
  for (const host of [
    '127.0.0.1',
    '127.9.9.9',
    '::1',
    '[::1]',
    'localhost',
    'LOCALHOST',
    '::ffff:127.0.0.1',
    '0.0.0.0',
  ])
    assert.equal(isLoopback(host), true, host);
  for (const host of [
    '10.0.0.1',
    '128.0.0.1',
    'fd00::1',
    '::ffff:10.0.0.1',
    'localhost.example.org',
    '127.example.org',
  ])
    assert.equal(isLoopback(host), false, host);
});

test('parses hosts files', () => {
  const text =
    '127.0.0.1\tlocalhost\n10.0.0.53 pihole.lan Pihole # dns\n# 10.0.0.9 old\nfd00::53 pihole\njunk pihole\n';
  assert.deepEqual(findInHostsFile(text, 'pihole'), [
    { address: '10.0.0.53', family: 4 },
    { address: 'fd00::53', family: 6 },
  ]);
  assert.deepEqual(findInHostsFile(text, 'PIHOLE.lan.'), [{ address: '10.0.0.53', family: 4 }]);
  assert.deepEqual(findInHostsFile(text, 'old'), []);
});

test('sanitizes untrusted text', () => {
  assert.equal(
    plainText('\u001B[31mred\u001B[0m \u001B]0;title\u0007end\r\n\u0000next\u009B'),
    'red end next',
  );
  assert.equal(plainText('a\u202Eb\u200Bc\u2028d\uFEFF'), 'abc d');
  assert.equal(plainText('x'.repeat(1_000_000)).length, 120);
  assert.equal(plainText('é'.repeat(121)), `${'é'.repeat(119)}…`);
  assert.equal(plainText('naïve 😀 日本'), 'naïve 😀 日本');
});

test('formats rough time spans', () => {
  assert.equal(roughSpanText(3 * 86_400_000 + 5), '3 days');
  assert.equal(roughSpanText(86_400_000), '1 day');
  assert.equal(roughSpanText(7_200_000), '2 hours');
  assert.equal(roughSpanText(59_000), 'less than a minute');
});

test('an IPv6 address works in tcp and http', async (t) => {
  const server = createServer((socket) => socket.end('HTTP/1.1 204 No Content\r\n\r\n'));
  let port: number;
  try {
    port = await listen(t, server, '::1');
  } catch {
    return t.skip('this machine has no IPv6 loopback');
  }
  assert.equal((await probe({ kind: 'tcp', host: '::1', port })).ok, true);
  const url = `http://[::1]:${port}/`;
  const result = await probe({ kind: 'http', url, method: 'GET', status: [[204, 204]], insecure: false });
  assert.equal(result.ok, true, result.reason);
});
