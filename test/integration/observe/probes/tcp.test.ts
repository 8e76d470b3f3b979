/** The keys `reply` and `login` of a tcp check, against servers on loopback. */

import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { closedPort, listen, probe } from '../../../support/observe/probe-helpers.ts';

const TCP = { kind: 'tcp', host: '127.0.0.1' } as const;
const halfOpen = (serve?: (socket: Socket) => void) => createServer({ allowHalfOpen: true }, serve);

const REACTIONS: Record<string, (socket: Socket) => void> = {
  greets: (socket) => socket.write('220 hello\r\n'),
  'refuses the client': (socket) => socket.end('-ERR max number of clients reached\r\n'),
  'closes after the client': (socket) => socket.resume().on('end', () => socket.end()),
  resets: (socket) => socket.resume().on('end', () => socket.resetAndDestroy()),
};

for (const [what, serve] of Object.entries(REACTIONS))
  test(`reply passes if the server ${what}`, async (t) => {
    const result = await probe({ ...TCP, port: await listen(t, halfOpen(serve)), reply: true });
    assert.equal(result.ok, true, result.reason);
  });

test('a server that only accepts the connection fails reply, and is a sign of life', async (t) => {
  let hasEnded = false;
  const port = await listen(
    t,
    halfOpen((socket) => socket.resume().on('end', () => (hasEnded = true))),
  );
  const result = await probe({ ...TCP, port, reply: true }, { timesOutWhen: () => hasEnded });
  assert.deepEqual([result.ok, result.answered], [false, true]);
  assert.equal((await probe({ ...TCP, port })).ok, true);
});

test('a closed port fails with either key', async () => {
  const port = await closedPort();
  for (const key of [{ reply: true }, { login: 'mysql' }] as const)
    assert.equal((await probe({ ...TCP, port, ...key })).ok, false);
});

test('login sends two whole packets, and passes without a response', async (t) => {
  const server = halfOpen();
  const received = new Promise<Buffer>((resolve) =>
    server.on('connection', (socket) => resolve(buffer(socket))),
  );
  assert.equal((await probe({ ...TCP, port: await listen(t, server), login: 'mysql' })).ok, true);
  const packet = await received;
  assert.deepEqual([packet.readUIntLE(0, 3), packet[3]], [packet.length - 8, 1]);
  assert.deepEqual([...packet.subarray(-4)], [0, 0, 0, 3]);
});
