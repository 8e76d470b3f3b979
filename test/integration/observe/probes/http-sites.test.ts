/** Redirects, named sites, denied access and sloppy responses, against servers on loopback. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttps } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDenied } from '../../../../lib/decide/health/unproven-checks.ts';
import { check } from '../../../../lib/inventory/schema/checks.ts';
import { identity, listen, probe, rawServer, tempFolder } from '../../../support/observe/probe-helpers.ts';

const GET = { kind: 'http', method: 'GET', status: [[200, 399]], insecure: false } as const;

for (const [location, ok, requests, isFollowed] of [
  ['/200', true, 2, true],
  ['/401', true, 2, true],
  ['/404', true, 2, true],
  ['/502', false, 2, true],
  ['/close', false, 2, true],
  ['/', true, 6, false],
  ['http://other.invalid/502', true, 1, false],
  ['https://127.0.0.1/502', true, 1, false],
] as const)
  test(`with follow, a redirect to ${location} ${ok ? 'passes' : 'fails'}`, async (t) => {
    let count = 0;
    const server = createServer(({ url = '', socket }, response) => {
      count += 1;
      if (url === '/close') socket.destroy();
      else response.writeHead(Number(url.slice(1)) || 302, { location }).end();
    });
    const url = `http://127.0.0.1:${await listen(t, server)}/`;
    const result = await probe({ ...GET, url, follow: true });
    assert.deepEqual(
      [result.ok, result.answered, count, result.unfollowed === undefined],
      [ok, true, requests, isFollowed],
    );
    assert.equal((await probe({ ...GET, url })).ok, true);
  });

test('site is the Host header, the TLS name and the name of the certificate', async (t) => {
  const ca = await identity({ isCa: true, common: 'ca' });
  const path = join(tempFolder(t), 'ca.pem');
  writeFileSync(path, ca.cert);
  const seen: unknown[] = [];
  const server = createHttps(await identity({ names: ['cloud.invalid'], ca }), ({ headers }, response) => {
    seen.push(headers.host);
    response.end();
  }).on('secureConnection', ({ servername }) => seen.push(servername));
  const port = await listen(t, server);
  const spec = { ...GET, url: `https://127.0.0.1:${port}/`, tls: { kind: 'ca', path } } as const;
  assert.equal((await probe({ ...spec, site: 'cloud.invalid' })).ok, true);
  assert.deepEqual(seen, ['cloud.invalid', `cloud.invalid:${port}`]);
  assert.equal(isDenied(await probe({ ...spec, site: 'old.invalid' })), true);
});

const alert = (code: number): Buffer => Buffer.from([21, 3, 3, 0, 2, 2, code]);

for (const [what, scheme, response, outcome] of [
  ['status 401', 'http', 'HTTP/1.1 401 X\r\n\r\n', 'is denied'],
  ['status 403', 'http', 'HTTP/1.1 403 X\r\n\r\n', 'is denied'],
  ['status 404', 'http', 'HTTP/1.1 404 X\r\n\r\n', 'fails'],
  ['the alert "unrecognized name"', 'https', alert(112), 'is denied'],
  ['the alert "internal error"', 'https', alert(80), 'is denied'],
  ['the alert "decode error"', 'https', alert(50), 'fails'],
  ['headers with bare line feeds', 'http', 'HTTP/1.1 200 OK\r\nContent-Type: text/html\n\npage', 'passes'],
  ['only bare line feeds', 'http', 'HTTP/1.0 200 OK\nServer: x\n\npage', 'passes'],
  ['64 kB of headers', 'http', `HTTP/1.1 200 OK\r\nX: ${'y'.repeat(65_536)}\r\n\r\n`, 'passes'],
  ['a sloppy error page', 'http', 'HTTP/1.1 500 X\r\nServer: x\n\n', 'fails'],
] as const)
  test(`a check that gets ${what} ${outcome}`, async (t) => {
    const port = await rawServer(t, (socket) => socket.once('data', () => socket.end(response)));
    const result = await probe({ ...GET, url: `${scheme}://127.0.0.1:${port}/` });
    assert.deepEqual(
      [result.ok, isDenied(result)],
      [outcome === 'passes', outcome === 'is denied'],
      result.reason,
    );
  });

test('a key that is false leaves a check unchanged, and one that cannot work is refused', () => {
  const [url, address] = ['http://10.0.0.7/', '10.0.0.5:5432'];
  assert.deepEqual(check.parse({ http: { url, follow: false } }), check.parse({ http: url }));
  assert.deepEqual(check.parse({ tcp: { address, reply: false } }), check.parse({ tcp: address }));
  for (const keys of [
    { follow: true, body: 'x' },
    { site: 'a.invalid:443' },
    { site: 'a\r\nb' },
    { site: '10.0.0.8' },
  ])
    assert.equal(check.safeParse({ http: { url, ...keys } }).success, false, JSON.stringify(keys));
});
