/** Resolves names with the system's resolver, in a namespace whose name server knows one name and ignores most others. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildSync } from 'esbuild';
import { scratchFolder } from '../scratch.ts';

const SKIP = spawnSync('unshare', ['-rnm', 'true']).status === 0 ? false : 'no namespaces here';

/** The resolver would wait for longer than the test does, so the process must not wait for it. */
const RESOLVER = 'nameserver 127.0.0.2\noptions timeout:30 attempts:3\n';

const STAGE = `
ip link set lo up && mount --bind resolv.conf /etc/resolv.conf && mount --bind hosts /etc/hosts && exec "$0" program.cjs
`;

const PROGRAM = `
import { createSocket } from 'node:dgram';
import { lookUpAddresses } from './lib/system/lookup.ts';
const server = createSocket('udp4');
const mute = new Set();
server.on('message', (query, { port, address }) => {
  const ignored = /mute\\d/.exec(query)?.[0];
  if (ignored !== undefined) return void (mute.size < 4 && mute.add(ignored).size === 4 && ask());
  const isKnown = query.includes('known');
  const hasAnswer = isKnown && query.at(-3) === 1;
  const head = [query[0], query[1], 0x81, isKnown ? 0x80 : 0x83, 0, 1, 0, hasAnswer ? 1 : 0, 0, 0, 0, 0];
  const answer = hasAnswer ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 7] : [];
  server.send(Buffer.from([...head, ...query.subarray(12), ...answer]), port, address);
});
server.bind(53, '127.0.0.2', () => [1, 2, 3, 4].map((n) => lookUpAddresses('mute' + n + '.test')));
async function ask() {
  const addresses = (name) => lookUpAddresses(name).then((all) => all.map(({ address }) => address));
  console.log(JSON.stringify(await Promise.all(['pve1', 'known.test'].map(addresses))));
  process.exit();
}
`;

test('pending look-ups delay neither another name nor the end of the process', { skip: SKIP }, (t) => {
  const cwd = scratchFolder('name-server');
  t.after(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, 'resolv.conf'), RESOLVER);
  writeFileSync(join(cwd, 'hosts'), '127.0.0.11 pve1\n');
  const stdin = { contents: PROGRAM, resolveDir: process.cwd() };
  buildSync({ stdin, bundle: true, platform: 'node', outfile: join(cwd, 'program.cjs') });
  // The namespace has only loopback, so the monitor of the other tests is left out. The look-ups end with it.
  const run = spawnSync('unshare', ['-rnmpf', '--kill-child', 'sh', '-c', STAGE, process.execPath], {
    cwd,
    encoding: 'utf8',
    timeout: 25_000,
    killSignal: 'SIGKILL',
    env: { PATH: process.env['PATH'] },
  });
  assert.equal(run.status, 0, run.stderr);
  assert.deepEqual(JSON.parse(run.stdout), [['127.0.0.11'], ['127.0.0.7']]);
});
