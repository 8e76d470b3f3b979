import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttps } from 'node:https';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import type { Tls } from '../../../lib/model/inventory/references.ts';
import type { Runtime } from '../../../lib/model/runtime.ts';
import { createHeartbeat } from '../../../lib/tell/heartbeat.ts';
import { EXIT, type ExitCode } from '../../../lib/util/errors.ts';
import { registerSecret } from '../../../lib/util/redact.ts';
import { scratchFolder } from '../../scratch.ts';
import { tokenSecret } from '../../secrets.ts';
import { closedPort, identity, listen, rawServer } from '../../support/observe/probe-helpers.ts';

type Request = { readonly method: string; readonly url: string; readonly body: string };

/** A monitor that responds with `OK`, or with the result of `answer`. */
async function monitor(
  t: TestContext,
  answer: (asked: Request) => { readonly status?: number; readonly text?: string } = () => ({}),
): Promise<{ url: string; heard: string[] }> {
  const heard: string[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (text: string) => (body += text));
    request.on('end', () => {
      const { method = '', url = '' } = request;
      heard.push(`${method} ${url} ${body}`.trim());
      const { status = 200, text = 'OK' } = answer({ method, url, body });
      response.writeHead(status).end(text);
    });
  });
  return { url: `http://127.0.0.1:${await listen(t, server)}/ping/abc`, heard };
}

function folderFor(t: TestContext): string {
  const folder = scratchFolder('heartbeat');
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Runs that end on request: `end` returns the run's warning about the heartbeat. Each run acts as a separate process. */
function runs(
  t: TestContext,
  url: string,
  runtime: Pick<Runtime, 'clock' | 'env' | 'httpDispatcher' | 'dispatcher'> = systemRuntime({}),
) {
  const folder = folderFor(t);
  let now = Date.UTC(2026, 0, 1);
  const clock = { ...runtime.clock, now: () => now };
  return {
    pass: (seconds: number) => void (now += seconds * 1000),
    end: (code: ExitCode, ...log: string[]): Promise<string | null> => {
      const heartbeat = createHeartbeat({
        listener: { kind: 'url', url },
        folder,
        runtime: { ...runtime, clock },
      });
      heartbeat.beat(code, log);
      return heartbeat.end();
    },
  };
}

test('sends the result of a run with the end of its log', async (t) => {
  const { url, heard } = await monitor(t);
  for (const code of [EXIT.ok, EXIT.unhealthy, EXIT.blocked, EXIT.failed, EXIT.usage, EXIT.inconclusive])
    assert.equal(await runs(t, `${url}/`).end(code, 'x'.repeat(20_000), 'last line'), null);
  assert.deepEqual(
    heard.map((line) => line.replace(/x+\n/, '…')),
    ['', '', '', '/fail', '/fail', '/fail'].map((path) => `POST /ping/abc${path} …last line`),
  );
  assert.ok(heard.every((line) => line.length < 10_100));
});

test('with a run every ten seconds, sends once a minute, a change at once, and at most four a minute', async (t) => {
  const { url, heard } = await monitor(t);
  const { end, pass } = runs(t, url);
  const told = async (codes: readonly ExitCode[]): Promise<string> => {
    let said = '';
    for (const code of codes) {
      assert.equal(await end(code), null);
      const [one, ...more] = heard.splice(0);
      assert.deepEqual(more, []);
      said += one === undefined ? '-' : one.endsWith('/fail') ? 'f' : 'o';
      pass(10);
    }
    return said;
  };
  const { ok, failed } = EXIT;
  assert.equal(await told(Array<ExitCode>(12).fill(ok)), 'o----o----o-');
  assert.equal(await told([failed, failed, ok, failed, failed, failed]), 'f-of--');
  // The result flaps, and the last one is sent as soon as the limit allows.
  pass(60);
  assert.equal(await told([ok, failed, ok, failed, ok, ok, ok]), 'ofof--o');
});

test('sends a heartbeat for each cron run, even if the interval varies', async (t) => {
  const { url, heard } = await monitor(t);
  const { end, pass } = runs(t, url);
  for (const seconds of [60, 52, 65, 60]) {
    await end(EXIT.ok);
    pass(seconds);
  }
  assert.equal(heard.length, 4);
});

test('appends /fail to the path of a slug URL, not to its query', async (t) => {
  const { url, heard } = await monitor(t);
  const { end } = runs(t, `${url}/nightly?create=1`);
  assert.equal(await end(EXIT.failed, 'why'), null);
  assert.equal(await end(EXIT.ok), null);
  assert.deepEqual(heard, ['POST /ping/abc/nightly/fail?create=1 why', 'POST /ping/abc/nightly?create=1']);
});

test('sends up or down by GET to an Uptime Kuma push URL', async (t) => {
  // Before 2.0 it accepts no other method.
  const { url, heard } = await monitor(t, ({ method }) =>
    method === 'GET' ? { text: '{"ok":true}' } : { status: 404 },
  );
  const push = new URL('/kuma/api/push/abc123?status=up&msg=OK&ping=', url).href;
  for (const address of [push, push.replace(/\?.*/, '')]) {
    const { end } = runs(t, address);
    assert.equal(await end(EXIT.failed), null);
    assert.equal(await end(EXIT.ok), null);
  }
  const down = 'status=down&msg=the+ProxWarden+run+failed';
  assert.deepEqual(heard, [
    `GET /kuma/api/push/abc123?${down}&ping=`,
    'GET /kuma/api/push/abc123?status=up&msg=OK&ping=',
    `GET /kuma/api/push/abc123?${down}`,
    'GET /kuma/api/push/abc123?status=up',
  ]);
});

test('a run that found the lock taken sends no heartbeat', async (t) => {
  const { url, heard } = await monitor(t);
  assert.equal(await runs(t, url).end(EXIT.locked), null);
  assert.deepEqual(heard, []);
});

test('masks secrets in the log that is sent', async (t) => {
  const { url, heard } = await monitor(t);
  const secret = tokenSecret();
  registerSecret(secret);
  await runs(t, url).end(EXIT.ok, `the token is ${secret}`);
  assert.deepEqual(heard, ['POST /ping/abc the token is ***']);
});

test('detects a rejection in the body of a 200 response, and sends again', async (t) => {
  let text = '';
  const { url, heard } = await monitor(t, () => ({ text }));
  const { end, pass } = runs(t, url);
  for (const [said, why] of [
    ['OK (not found)', 'the service does not know this URL ("OK (not found)"); copy the URL again'],
    ['OK (rate limited)', 'the service responded "OK (rate limited)"'],
    [
      '{"ok":false,"msg":"Monitor not found or not active."}',
      'the service responded "Monitor not found or not active."',
    ],
  ] as const) {
    text = said;
    assert.equal(await end(EXIT.ok), `cannot send the heartbeat: ${why}`);
    pass(10);
  }
  text = 'OK';
  assert.equal(await end(EXIT.ok), null);
  pass(10);
  assert.equal(await end(EXIT.ok), null);
  assert.equal(heard.length, 4);
});

test('a failing monitor causes a warning, and does not block the run', async (t) => {
  const broken = await monitor(t, () => ({ status: 500 }));
  const silent = await rawServer(t, (socket) => void socket.resume());
  const runtime = systemRuntime({});
  const clock = {
    ...runtime.clock,
    sleep: (ms: number, signal?: AbortSignal) => runtime.clock.sleep(ms / 20, signal),
  };
  const end = (url: string): Promise<string | null> => runs(t, url, { ...runtime, clock }).end(EXIT.ok);
  assert.equal(await end(broken.url), 'cannot send the heartbeat: HTTP 500');
  assert.equal(await end(`http://127.0.0.1:${silent}/`), 'cannot send the heartbeat: no response within 5 s');
  assert.match(
    (await end(`http://127.0.0.1:${await closedPort()}/`)) ?? '',
    /^cannot send the heartbeat: .*ECONNREFUSED/,
  );
  const missing = createHeartbeat({
    listener: { kind: 'env', name: 'NO_SUCH' },
    folder: folderFor(t),
    runtime,
  });
  missing.beat(EXIT.ok, []);
  assert.match((await missing.end()) ?? '', /environment variable NO_SUCH/);
});

test('accepts a self-hosted monitor whose certificate the inventory pins', async (t) => {
  const id = await identity();
  let heard = 0;
  const server = createHttps(id, (_, response) => void ((heard += 1), response.end('OK')));
  const url = `https://127.0.0.1:${await listen(t, server)}/ping/abc`;
  const told = (tls?: Tls): Promise<string | null> => {
    const runtime = systemRuntime({});
    const heartbeat = createHeartbeat({ listener: { kind: 'url', url, tls }, folder: folderFor(t), runtime });
    heartbeat.beat(EXIT.ok, []);
    return heartbeat.end();
  };
  const pin = new X509Certificate(id.cert).fingerprint256;
  assert.equal(await told({ kind: 'fingerprint', sha256: [pin] }), null);
  assert.match((await told()) ?? '', /self-signed certificate/);
  assert.equal(heard, 1);
});

test('sends the heartbeat even if the state directory is not writable', async (t) => {
  const { url, heard } = await monitor(t);
  const heartbeat = createHeartbeat({
    listener: { kind: 'url', url },
    folder: join(folderFor(t), 'gone'),
    runtime: systemRuntime({}),
  });
  heartbeat.beat(EXIT.ok, []);
  assert.equal(await heartbeat.end(), null);
  assert.equal(heard.length, 1);
});
