/** Tests that fast responses share few connections, and that a slow response delays no other. */

import assert from 'node:assert/strict';
import { createServer, type ServerResponse } from 'node:http';
import { test, type TestContext } from 'node:test';
import { Pool } from 'undici';
import { limitConnections } from '../../../lib/system/limit-connections.ts';
import { listen } from '../../support/observe/probe-helpers.ts';

interface Api {
  readonly get: (path: string) => Promise<string>;
  readonly connections: () => number;
  /** The pending requests, which are those for `/slow`. */
  readonly slow: ServerResponse[];
}

async function api(t: TestContext, patienceMs?: number): Promise<Api> {
  const slow: ServerResponse[] = [];
  let connections = 0;
  const server = createServer((request, response) => {
    if (request.url === '/slow') slow.push(response);
    else response.end('ok');
  });
  server.on('connection', () => (connections += 1));
  const origin = `http://127.0.0.1:${await listen(t, server)}`;
  const dispatcher = limitConnections(new Pool(origin, { connections: 8 }), patienceMs);
  t.after(() => dispatcher.destroy());
  const get = async (path: string): Promise<string> =>
    (await dispatcher.request({ origin, path, method: 'GET' })).body.text();
  return { get, connections: () => connections, slow };
}

test('fast responses share two connections', async (t) => {
  const { get, connections } = await api(t, 60_000);
  const answers = await Promise.all(Array.from({ length: 30 }, () => get('/')));
  assert.deepEqual(new Set(answers), new Set(['ok']));
  assert.ok(connections() <= 2, `${connections()} connections`);
});

test('slow responses do not delay other requests', async (t) => {
  const { get, slow } = await api(t);
  const waiting = Array.from({ length: 4 }, () => get('/slow'));
  assert.equal(await get('/'), 'ok');
  assert.equal(slow.length, 4);
  for (const response of slow) response.end('late');
  assert.deepEqual(await Promise.all(waiting), Array(4).fill('late'));
});
