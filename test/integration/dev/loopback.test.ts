/**
 * Tests the guard that keeps tests on loopback (scripts/dev/preload/loopback.ts). Here 127.0.0.99, where this test runs a
 * server, and the name localhost count as external, so nothing would leave this machine even if the guard failed.
 */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

const BEYOND = '127.0.0.99';
/** NODE_OPTIONS loads the guard into each process of a test run. */
const { PATH, NODE_OPTIONS } = process.env;
const ENV = { PATH, NODE_OPTIONS, PROXWARDEN_BEYOND_ALSO: `${BEYOND},localhost` };

/** Opens a TCP and a UDP server there, on one port, and counts how often they were reached. */
async function servers(t: TestContext): Promise<{ port: number; reached: () => number }> {
  let reached = 0;
  const tcp = createServer((socket) => {
    reached += 1;
    socket.end();
  }).listen(0, BEYOND);
  await once(tcp, 'listening');
  const address = tcp.address();
  assert.ok(typeof address === 'object' && address !== null);
  const udp = createSocket('udp4', () => (reached += 1)).bind(address.port, BEYOND);
  await once(udp, 'listening');
  t.after(() => {
    tcp.close();
    udp.close();
  });
  return { port: address.port, reached: () => reached };
}

const SETUP = `
  import dgram from 'node:dgram';
  import dns, { lookup } from 'node:dns';
  import http from 'node:http';
  import net, { connect } from 'node:net';
  import tls from 'node:tls';
  const [host, port] = ['${BEYOND}', Number(process.argv.at(-1))];
  const ended = (socket) => new Promise((done) => socket.on('error', (e) => done(e.code)).on('close', () => done('closed')));
  const failed = (promise) => promise.then(() => 'answered', (error) => error.code);
`;

const WAYS: readonly (readonly [way: string, code: string, fails: string, noted: string])[] = [
  ['net', 'ended(connect(port, host))', 'ENETUNREACH', 'connection to'],
  ['tls', 'ended(tls.connect({ host, port }))', 'ENETUNREACH', 'connection to'],
  ['http', 'ended(http.get({ host, port }))', 'ENETUNREACH', 'connection to'],
  [
    'fetch',
    'failed(fetch("http://" + host + ":" + port).catch((e) => { throw e.cause; }))',
    'ENETUNREACH',
    'connection to',
  ],
  [
    'a name with a custom lookup',
    'ended(net.connect({ host: "x.invalid", port, lookup: (_n, o, then) => o.all ? then(null, [{ address: host, family: 4 }]) : then(null, host, 4) }))',
    'ENETUNREACH',
    'connection to',
  ],
  [
    'a datagram',
    'failed((async () => { dgram.createSocket("udp4").unref().send("x", port, host); })())',
    'ENETUNREACH',
    'datagram to',
  ],
  [
    'a name server',
    'failed((async () => { const r = new dns.promises.Resolver({ tries: 1, timeout: 300 }); r.setServers([host + ":" + port]); await r.resolve4("x.invalid"); })())',
    'ENETUNREACH',
    'question to',
  ],
  [
    'a look-up',
    'new Promise((done) => lookup("localhost", (e) => done(e?.code)))',
    'ENOTFOUND',
    'look-up of',
  ],
  ['a look-up as a promise', 'failed(dns.promises.lookup("localhost"))', 'ENOTFOUND', 'look-up of'],
];

for (const [way, code, fails, noted] of WAYS)
  test(`the guard blocks and records external access through ${way}`, async (t) => {
    const { port, reached } = await servers(t);
    const notes = join(tempFolder(t), 'notes');
    const script = `${SETUP}console.log(await ${code}); process.exit();`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', script, String(port)], {
      env: { ...ENV, PROXWARDEN_BEYOND: notes },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let said = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (said += text));
    await once(child, 'close');
    assert.equal(said.trim(), fails);
    assert.match(existsSync(notes) ? readFileSync(notes, 'utf8') : '', new RegExp(`^${noted} `));
    assert.equal(reached(), 0);
  });

test('an attempt at external access fails the test run even if every test passes', () => {
  const { status, stderr } = spawnSync(
    process.execPath,
    ['--import=tsx', 'scripts/dev/test.ts', 'dev/leaky'],
    {
      env: { ...ENV, PROXWARDEN_SKIP_BUILD: '1', REACHING: BEYOND },
      encoding: 'utf8',
    },
  );
  assert.equal(status, 1, stderr);
  assert.match(stderr, /^tests have tried to reach beyond loopback:\n {2}connection to 127\.0\.0\.99 /m);
});
