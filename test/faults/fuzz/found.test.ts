/** Regression tests for the bugs that fuzzing has found. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { executeOperation } from '../../../lib/act/failover/execute.ts';
import { runHooks } from '../../../lib/act/operation/hooks.ts';
import { main } from '../../../lib/cli/main.ts';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { createHttpFence } from '../../../lib/fence/http.ts';
import { labDispatcher } from '../../../lib/lab/dispatcher.ts';
import { formatLineage, parseLineage } from '../../../lib/model/copies/lineage.ts';
import { parseArchivedConfig } from '../../../lib/pve/replies/guest.ts';
import * as schemas from '../../../lib/pve/replies/schemas.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { COMMANDS } from '../../../scripts/commands.ts';
import { ActEnvironment } from '../../integration/act/environment.ts';
import { client, serve, UPID } from '../../support/pve/harness.ts';
import { assertClear } from './clear.ts';

const ESCAPE = '\u001b[2J\u0085';

async function said(...words: readonly string[]): Promise<string> {
  let all = '';
  const put = (text: string): void => void (all += `${text}\n`);
  const code = await main(words, COMMANDS, {
    runtime: systemRuntime({}),
    io: { out: put, err: put, tty: false, columns: 160 },
    signal: new AbortController().signal,
    cwd: '/nonexistent',
  });
  return `${code}: ${all}`;
}

test('control characters in names, files and responses are escaped on the terminal', async () => {
  assert.match(await said(`--inventory=${ESCAPE}`, 'check'), /^2: .*\\u001b\[2J\\u0085/);
});

test('arguments after -- are refused', async () => {
  assert.match(await said('check-and-failover', '--', ':'), /^2: .*after `--` cannot be read/);
});

test('a long unknown argument is truncated in the error message', async () => {
  const word = 'x'.repeat(100_000);
  const inventory = join(process.cwd(), 'inventory/example');
  for (const words of [[word], ['doctor', word, '--inventory', inventory]]) {
    const output = await said(...words);
    assert.match(output, /^2: .*x{20}…/);
    assert.ok(output.length < 600, `${output.length} characters`);
  }
});

test('a content type from a server is quoted on one line', async (t) => {
  const server = await serve((_, response) => {
    response.writeHead(200, { 'content-type': 'text/\u0085plain' });
    response.end('{}');
  });
  const api = client([server.endpoint]);
  t.after(async () => {
    await api.close();
    await server.close();
  });
  await assert.rejects(api.version(), (error) =>
    assertClear(error).message.includes('is of type text/ plain'),
  );
});

test('a non-numeric memory size is unknown, and never treated as fitting on every node', () => {
  for (const memory of ['much', '1e308', '-1', '512.5', '9'.repeat(40)])
    assert.equal(
      parseArchivedConfig(`memory: ${memory}\nnet0: tag=${'9'.repeat(30)}\n`).config.memory,
      null,
      memory,
    );
  assert.equal(parseArchivedConfig('hostname: a\n').config.memory, 512 * 1024 ** 2);
});

test('out-of-range times are unknown, and non-integer vmids and invalid task states are refused', () => {
  const task = { upid: UPID, node: 'a', type: 'b', user: 'c', starttime: 1 };
  assert.equal(schemas.TasksReply.parse([{ ...task, starttime: 1e15 }])[0]?.starttime, undefined);
  const [content] = schemas.ContentReply.parse([{ volid: 'a:b', ctime: 1e300, size: 1e300 }]);
  assert.deepEqual([content?.ctime, content?.size], [undefined, undefined]);
  const wrong = [
    schemas.NetstatReply.safeParse([{ vmid: 101.5 }]),
    schemas.NetstatReply.safeParse([{ vmid: '9'.repeat(400) }]),
    schemas.TaskStatusReply.safeParse({ status: 'gone', exitstatus: 'OK' }),
    schemas.UpidReply.safeParse('UPID:nonsense'),
  ];
  assert.deepEqual(
    wrong.map(({ success }) => success),
    wrong.map(() => false),
  );
  assert.ok(schemas.TasksReply.safeParse([task]).success);
});

test('a lineage line with control characters is invalid', () => {
  const line = {
    container: 'dns',
    cluster: 'home',
    node: 'pve2',
    vmid: 1_000_101,
    epoch: 1,
    supersedes: 'pve1/101@0',
    operation: 'op',
    source: 'nas:backup/x',
    phase: 'live',
    at: 0,
  } as const;
  assert.deepEqual(parseLineage(formatLineage(line)), line);
  assert.equal(parseLineage(formatLineage({ ...line, node: ESCAPE })), null);
});

test('a task log line is shown as one line of limited length', () => {
  const reply = schemas.TaskLogReply.parse([{ n: 1, t: `TASK ERROR: ${ESCAPE}${'x'.repeat(100_000)}` }]);
  assert.ok(Array.isArray(reply));
  const [{ t: line } = {}] = reply;
  assert.match(line ?? '', /^TASK ERROR: x{900,}…$/);
});

test("a plug's response and a hook's output are sanitized", async (t) => {
  const handle = () =>
    Promise.resolve({ status: 200, statusText: 'OK', headers: {}, body: JSON.stringify({ ison: ESCAPE }) });
  const clock = systemClock;
  const call = { url: 'http://192.0.2.9/x', method: 'GET' } as const;
  const fence = createHttpFence(
    { driver: 'http', off: call, status: { ...call, field: 'ison', off: false }, timeoutMs: 1000 },
    {
      clock,
      env: {},
      randomHex: () => '',
      dispatcher: () => assert.fail('no TLS here'),
      httpDispatcher: () => Promise.resolve(labDispatcher({ handle }, clock, () => 'plug')),
    },
  );
  assert.deepEqual(await fence.status(), { power: 'on', detail: 'ison=' });
  const bench = new ActEnvironment(t);
  bench.execResult = { exitCode: 1, stdout: '', stderr: `no${ESCAPE}t now\nx` };
  const hook = { path: '/hooks/a', args: [], timeoutMs: 1 };
  await assert.rejects(
    runHooks(bench.operation(), 'before', [hook]),
    /^FailedError: hook \/hooks\/a exited with code 1: no t now$/,
  );
});

test('a journal without its inventory entry is refused instead of resumed', async (t) => {
  const bench = new ActEnvironment(t);
  const { op } = bench.operation();
  for (const entry of [null, 'x', { ...bench.guest, checks: [{ kind: 'http', method: 'POST' }] }]) {
    const carried = executeOperation(bench.context, { ...op, entry });
    await assert.rejects(carried, (error) =>
      assertClear(error).message.includes('has no valid inventory entry'),
    );
  }
  assert.equal(bench.context.operations.load(op.id).status, 'running');
});
