/**
 * Runs checks in a test restore as its guest agent does, with real programs against servers on loopback. Requests and
 * responses have the format of Proxmox VE (VM recordings 06 and 28).
 */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createSecure } from 'node:https';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type * as z from 'zod';
import { checkViaAgent } from '../../lib/features/drill/act/agent-check.ts';
import type { CheckOutcome } from '../../lib/features/drill/decide/agent-programs.ts';
import type { ProbeSpec } from '../../lib/model/inventory/probe.ts';
import { RequestError } from '../../lib/pve/http/failure.ts';
import type { Call } from '../../lib/pve/http/transport.ts';
import { agentMethods } from '../../lib/pve/resources/agent.ts';
import { systemClock } from '../../lib/util/clock.ts';
import {
  closedPort,
  identity,
  listen,
  rawServer,
  silentPort,
  tempFolder,
} from '../support/observe/probe-helpers.ts';

const COMMON = { label: 'check', timeoutMs: 1000, attempts: 1 } as const;
/** The programs that a guest may have, as shell commands. */
const PROGRAMS = {
  curl: ['curl', 'curl "$@"'],
  wget: ['wget', 'wget "$@"'],
  nc: ['nc', 'nc "$@"'],
  'busybox wget': ['wget', 'busybox wget "$@"'],
  'wget without options': ['wget', 'wget --no-such-option'],
} as const;
type Program = keyof typeof PROGRAMS;
const MISSING = ['curl', 'wget', 'nc', 'busybox'].filter(
  (one) => spawnSync(one, ['--help']).error !== undefined,
);

/** `has`: the programs installed in the guest. */
async function ask(
  t: TestContext,
  spec: ProbeSpec,
  has: readonly Program[],
  { sh = true } = {},
): Promise<CheckOutcome> {
  const PATH = tempFolder(t);
  for (const [name, command] of has.map((one) => PROGRAMS[one]))
    writeFileSync(join(PATH, name), `#!/bin/sh\nPATH=/usr/bin:/bin exec ${command}\n`, { mode: 0o755 });
  if (sh) symlinkSync('/bin/sh', join(PATH, 'sh'));
  const running = new Map<number, Record<string, unknown>>();
  const run = ([name = '', ...args]: readonly string[]): { pid: number } => {
    if (!existsSync(join(PATH, name)))
      throw new RequestError('no response', {
        failure: 'answer',
        outcome: 'unknown',
        status: 596,
        raw: 'Broken pipe',
      });
    const child = spawn(name, args, { stdio: ['ignore', 'pipe', 'pipe'], env: { PATH } });
    const { pid = 0 } = child;
    // Proxmox VE decodes the agent's base64, and sends each byte as a character.
    const out: Buffer[] = [];
    const err: Buffer[] = [];
    child.stdout.on('data', (part: Buffer) => out.push(part));
    child.stderr.on('data', (part: Buffer) => err.push(part));
    running.set(pid, { exited: 0 });
    child.on('close', (exitcode) => {
      const [said, wrong] = [out, err].map((parts) => Buffer.concat(parts).toString('latin1'));
      running.set(pid, {
        exited: 1,
        exitcode,
        ...(said === '' ? {} : { 'out-data': said, 'out-truncated': 0 }),
        ...(wrong === '' ? {} : { 'err-data': wrong, 'err-truncated': 0 }),
      });
    });
    t.after(() => child.kill());
    return { pid };
  };
  const answer = async <T>({ path, params = {} }: Call, schema: z.ZodType<T>): Promise<T> => {
    const { command, pid } = params;
    if (path.endsWith('/exec')) return schema.parse(run(Array.isArray(command) ? command.map(String) : []));
    return Promise.resolve(schema.parse(running.get(Number(pid))));
  };
  const agent = agentMethods({ read: answer, write: answer });
  const copy = { cluster: 'home', node: 'pve2', vmid: 999_000_201, type: 'qemu', epoch: 0 } as const;
  return checkViaAgent({ agent, copy, clock: systemClock, signal: undefined }, spec);
}

const page = (url: string, more: object = {}): ProbeSpec => ({
  ...COMMON,
  kind: 'http',
  url,
  method: 'GET',
  status: [[200, 200]],
  insecure: false,
  ...more,
});
const port = (number: number): ProbeSpec => ({ ...COMMON, kind: 'tcp', host: '127.0.0.1', port: number });
const without = { skip: MISSING.length === 0 ? false : `without ${MISSING.join(', ')}` };

test('curl and wget both fetch a page, whatever its certificate', without, async (t) => {
  const serve = createServer((request, response) => {
    response.statusCode = request.url === '/broken' ? 500 : 200;
    response.end(`Grüße von ${request.headers.host ?? ''}`);
  });
  const plain = `http://127.0.0.1:${await listen(t, serve)}`;
  const { cert, key } = await identity({ names: ['desk.example'] });
  const secure = createSecure({ cert, key }, (_request, response) => response.end('Grüße'));
  const hidden = `https://127.0.0.1:${await listen(t, secure)}`;
  for (const has of [['curl'], ['wget'], ['wget', 'curl']] as const) {
    assert.deepEqual(await ask(t, page(`${plain}/`, { body: 'Grüße von 127' }), has), { flaw: null });
    assert.deepEqual(await ask(t, page(`${hidden}/`, { body: 'Grüße' }), has), { flaw: null });
    const wrong = await ask(t, page(`${plain}/`, { body: 'Hello' }), has);
    assert.deepEqual(wrong, { flaw: 'body does not contain "Hello"' });
    assert.deepEqual(await ask(t, page(`${plain}/broken`), has), { flaw: 'status 500' });
  }
});

test(
  'a port counts as open if the connection is accepted, even by a server that sends nothing',
  without,
  async (t) => {
    const silent = await rawServer(t, () => undefined);
    const closed = await closedPort();
    // A firewall drops the request.
    const dropped = await silentPort(t);
    await Promise.all(
      ([['curl'], ['nc']] as const).map(async (has) => {
        const [accepted, ...others] = await Promise.all(
          [silent, closed, dropped].map((one) => ask(t, port(one), has)),
        );
        assert.deepEqual(accepted, { flaw: null }, has[0]);
        for (const other of others)
          assert.ok('flaw' in other && other.flaw !== null, `${has[0]}: ${JSON.stringify(other)}`);
      }),
    );
  },
);

test('a missing or minimal program does not count as a failed check', without, async (t) => {
  const closed = await closedPort();
  assert.deepEqual(await ask(t, port(closed), []), { unable: 'the guest has neither curl nor nc' });
  const small = await ask(t, page(`http://127.0.0.1:${closed}/`), ['wget without options']);
  assert.deepEqual(small, { unable: 'the guest has neither curl nor wget' });
});

for (const program of ['curl', 'wget', 'busybox wget'] as const)
  test(`${program} evaluates the first response, as the check does`, without, async (t) => {
    const server = createServer(({ url = '' }, response) => {
      response.writeHead(Number(/\d{3}/.exec(url)?.[0]), { location: '/500' });
      response.end('Log in');
    });
    const base = `http://127.0.0.1:${await listen(t, server)}`;
    const status = [[200, 401]];
    for (const path of ['/302', '/401', '/200?filter[name]={a,b}'])
      assert.deepEqual(await ask(t, page(base + path, { status }), [program]), { flaw: null }, path);
    assert.deepEqual(await ask(t, page(`${base}/302`), [program]), { flaw: 'status 302' });
    const withBody = await ask(t, page(`${base}/401`, { status, body: 'Log in' }), [program]);
    assert.ok(program === 'curl' ? 'flaw' in withBody && withBody.flaw === null : 'unable' in withBody);
  });

test(
  'a server that needs the TLS name gets it from curl, and does not fail under wget',
  without,
  async (t) => {
    const { cert, key } = await identity({ names: ['desk.example'] });
    const server = createSecure({ cert, key }, ({ socket }, response) => {
      response.statusCode = 'servername' in socket && socket.servername === 'desk.example' ? 200 : 421;
      response.end();
    });
    const check = page(`https://desk.example:${await listen(t, server)}/`);
    assert.deepEqual(await ask(t, check, ['curl']), { flaw: null });
    assert.ok('unable' in (await ask(t, check, ['wget'])));
  },
);

test('a system without sh, such as Windows, runs the programs directly', without, async (t) => {
  const server = createServer((_request, response) => response.end());
  const check = page(`http://127.0.0.1:${await listen(t, server)}/`);
  assert.deepEqual(await ask(t, check, ['wget'], { sh: false }), { flaw: null });
  assert.ok('unable' in (await ask(t, check, [], { sh: false })));
});
