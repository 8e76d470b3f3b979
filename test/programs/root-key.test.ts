/** Adds and removes the key of `init` through a console: a WebSocket on loopback with a real terminal behind it. */

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createHash, X509Certificate } from 'node:crypto';
import { lstatSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { systemRuntime } from '../../lib/cli/system-runtime.ts';
import {
  authorizeScript,
  ensureSshKey,
  revokeCommand,
  withHostKeys,
} from '../../lib/features/setup/install/ssh-key.ts';
import { password } from '../secrets.ts';
import { identity, listen, tempFolder } from '../support/observe/probe-helpers.ts';

const TICKET = 'PVEVNC:6B034DAF::a+b/c==';

/**
 * Speaks the protocol of termproxy, which loses the last output of a shell that exits. Each output byte gets a frame, so
 * that every marker arrives in pieces.
 */
function serveTerminal(socket: Duplex, home: string): void {
  const shell = spawn('script', ['-qc', 'sh -i', '/dev/null'], {
    env: { HOME: home, PATH: '/usr/bin:/bin' },
  });
  const send = (data: Buffer) => socket.write(Buffer.from([...data].flatMap((byte) => [0x82, 1, byte])));
  socket.on('error', () => socket.destroy()).on('close', () => shell.stdin.end());
  let frame = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    frame = Buffer.concat([frame, chunk]);
    const short = frame.readUInt8(1) & 127;
    const [length, at] = short === 126 ? [frame.readUInt16BE(2), 8] : [short, 6];
    if (frame.length < at + length) return;
    const text = frame
      .subarray(at)
      .map((byte, n) => byte ^ frame.readUInt8(at - 4 + (n % 4)))
      .toString();
    frame = Buffer.alloc(0);
    const [, size, input = ''] = /^0:(\d+):([^]*)/.exec(text) ?? [];
    if (text === `root@pam:${TICKET}\n`) {
      send(Buffer.from('OK'));
      shell.stdout.on('data', send);
    } else if (Number(size) === input.length && !input.endsWith(' exit\n')) shell.stdin.write(input);
    else socket.end();
  });
}

async function node(t: TestContext) {
  const home = tempFolder(t);
  const id = await identity();
  const requests: string[] = [];
  const server = createServer(id, ({ url = '' }, response) => {
    requests.push(url);
    const data = url.endsWith('/termproxy')
      ? { port: '5900', ticket: TICKET }
      : { ticket: 'PVE:login', CSRFPreventionToken: 'csrf-of-login' };
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ data }));
  }).on('upgrade', ({ url, headers }, socket) => {
    const expected = `/api2/json/nodes/pve1/vncwebsocket?port=5900&vncticket=${encodeURIComponent(TICKET)}`;
    if (url !== expected || headers.cookie !== 'PVEAuthCookie=PVE%3Alogin') return void socket.destroy();
    const accept = createHash('sha1').update(
      `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`,
    );
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Accept: ${accept.digest('base64')}\r\nSec-WebSocket-Protocol: binary\r\n\r\n`,
    );
    serveTerminal(socket, home);
  });
  const endpoint = `https://127.0.0.1:${await listen(t, server)}`;
  const run = (script: string, { name = 'pve1', pin = new X509Certificate(id.cert).fingerprint256 } = {}) =>
    systemRuntime().console({
      cluster: 'home',
      endpoint,
      tls: { kind: 'fingerprint', sha256: [pin] },
      password: password('root'),
      node: name,
      script,
    });
  return { home, run, requests };
}

test('the key is one that OpenSSH reads, is authorized once, and its removal leaves the other keys', async (t) => {
  const { home, run } = await node(t);
  const [key, shared, link] = [join(home, 'key'), join(home, 'shared'), join(home, '.ssh/authorized_keys')];
  mkdirSync(join(home, '.ssh'));
  writeFileSync(shared, 'ssh-rsa AAAA root@pve2');
  symlinkSync(shared, link);
  const publicKey = ensureSshKey(key, join(home, 'known'));
  assert.equal(ensureSshKey(key, join(home, 'known')), publicKey);
  assert.equal(statSync(key).mode & 0o777, 0o600);
  assert.equal(
    `${execFileSync('ssh-keygen', ['-yf', key], { encoding: 'utf8' }).trim()} proxwarden-init`,
    publicKey,
  );

  writeFileSync(join(home, 'ssh_host_ed25519_key.pub'), 'ssh-ed25519 AAAAnew root@pve1\n');
  const script = authorizeScript(publicKey).replace('/etc/ssh', home);
  await run(script);
  assert.equal(
    withHostKeys('10.0.0.1 ssh-rsa AAAAold\n10.0.0.12 ssh-rsa AAAAother\n', '10.0.0.1', await run(script)),
    '10.0.0.12 ssh-rsa AAAAother\n10.0.0.1 ssh-ed25519 AAAAnew\n',
  );
  assert.equal(readFileSync(shared, 'utf8'), `ssh-rsa AAAA root@pve2\nrestrict ${publicKey}\n`);

  await run(revokeCommand(key) ?? 'false');
  assert.equal(readFileSync(shared, 'utf8'), 'ssh-rsa AAAA root@pve2\n');
  assert.ok(lstatSync(link).isSymbolicLink());
  assert.equal(revokeCommand(join(home, 'ssh_host_ed25519_key')), null);
});

test('a console reports its failures, and an unverified server gets no password', async (t) => {
  const { run, requests } = await node(t);
  await assert.rejects(run('true', { pin: Array(32).fill('AB').join(':') }), /fingerprint/);
  assert.deepEqual(requests, []);
  await assert.rejects(run('echo read-only; exit 3'), /the console of pve1: read-only/);
  await assert.rejects(run('true', { name: 'pve2' }), /the console of pve2: the connection was closed/);
});
