import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createAgentFence } from '../../../lib/fence/agent.ts';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import type { ExecRequest, ExecResult } from '../../../lib/model/runtime.ts';
import { execFile } from '../../../lib/system/exec.ts';
import { FailedError } from '../../../lib/util/errors.ts';

type AgentFence = Extract<FenceConfig, { driver: 'agent' }>;

const IPMI: AgentFence = {
  driver: 'agent',
  agent: 'fence_ipmilan',
  options: { ip: '10.0.0.9', username: 'admin', lanplus: '1' },
  secrets: { password: { kind: 'env', name: 'BMC' } },
  timeoutMs: 5000,
};

function answering(result: Partial<ExecResult>, password = 'tell-nobody') {
  const asked: ExecRequest[] = [];
  const exec = (request: ExecRequest): Promise<ExecResult> => {
    asked.push(request);
    return Promise.resolve({ exitCode: null, stdout: '', stderr: '', ...result });
  };
  return { asked, driver: createAgentFence(IPMI, { env: { BMC: password }, exec }) };
}

test('passes the secret on standard input, never in arguments or the environment', async () => {
  const { asked, driver } = answering({ exitCode: 0, stdout: 'Status: ON\n' });
  assert.deepEqual(await driver.status(), { power: 'on', detail: 'Status: ON' });
  const [request] = asked;
  assert.ok(request !== undefined);
  assert.deepEqual([request.file, request.args], ['/usr/sbin/fence_ipmilan', []]);
  assert.equal(
    request.stdin,
    'ip=10.0.0.9\nusername=admin\nlanplus=1\npassword=tell-nobody\naction=status\n',
  );
  assert.doesNotMatch(JSON.stringify(request.env), /tell-nobody/);
});

const reads: readonly (readonly [string, 'on' | 'off' | 'unknown', RegExp, Partial<ExecResult>])[] = [
  ['exit code 2 with "Status: OFF"', 'off', /^Status: OFF$/, { exitCode: 2, stdout: 'Status: OFF\n' }],
  [
    'exit code 2 with a usage message',
    'unknown',
    /usage/,
    { exitCode: 2, stderr: 'usage: fence_x [options]' },
  ],
  [
    'an error',
    'unknown',
    /Unable to connect/,
    { exitCode: 1, stderr: 'INFO: …\nERROR: Unable to connect/login' },
  ],
  ['an error with "Status: OFF"', 'unknown', /OFF/, { exitCode: 1, stdout: 'Status: OFF' }],
  ['a timeout', 'unknown', /timed out/, { failure: 'timed out after 5 s' }],
  ['not installed', 'unknown', /apt install fence-agents/, { failure: 'any wording', notFound: true }],
  [
    'output that contains the secret',
    'unknown',
    /^login with \*\*\* failed$/,
    { exitCode: 1, stderr: 'login with tell-nobody failed' },
  ],
];
for (const [what, power, detail, result] of reads)
  test(`status ${power}: ${what}`, async () => {
    const read = await answering(result).driver.status();
    assert.equal(read.power, power, read.detail);
    assert.match(read.detail, detail);
  });

test('throws if the agent fails to power off', async () => {
  await assert.rejects(answering({ exitCode: 1, stderr: 'no route' }).driver.off(), (error: unknown) => {
    assert.ok(error instanceof FailedError);
    assert.equal(error.message, 'fence_ipmilan failed to power off the node: no route');
    return true;
  });
});

/** A real agent from Debian's package. Its switch is a file. */
function dummy(t: TestContext, options: Readonly<Record<string, string>>) {
  if (!existsSync('/usr/sbin/fence_dummy')) {
    assert.equal(process.env['CI'], undefined, 'CI installs fence-agents');
    t.skip('no /usr/sbin/fence_dummy here (Debian: fence-agents)');
    return null;
  }
  const dir = mkdtempSync(join(tmpdir(), 'proxwarden-fence-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const file = join(dir, 'status');
  const driver = createAgentFence(
    {
      driver: 'agent',
      agent: 'fence_dummy',
      options: { type: 'file', status_file: file, ...options },
      secrets: {},
      timeoutMs: 10_000,
    },
    { env: {}, exec: execFile },
  );
  return { driver, file };
}

test('powers off through a real fence agent, and can repeat that', async (t) => {
  const real = dummy(t, {});
  if (real === null) return;
  await execFile({
    file: '/usr/sbin/fence_dummy',
    args: [],
    env: { PATH: '/usr/bin:/bin' },
    stdin: `action=on\nstatus_file=${real.file}\n`,
    timeoutMs: 10_000,
  });
  assert.deepEqual(await real.driver.status(), { power: 'on', detail: 'Status: ON' });
  await real.driver.off();
  assert.match(readFileSync(real.file, 'utf8'), /off/);
  assert.deepEqual(await real.driver.status(), { power: 'off', detail: 'Status: OFF' });
  await real.driver.off();
});

test('a real fence agent receives a value with a trailing space unchanged', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'proxwarden-fence-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  // This is its only option that can be read back afterwards.
  const real = dummy(t, { status_file: join(dir, 'a "word" and a blank ') });
  if (real === null) return;
  await real.driver.on?.();
  assert.equal(readFileSync(join(dir, 'a "word" and a blank '), 'utf8'), 'on');
});

test('quotes a password that has quotes or spaces around it, because agents strip one pair of quotes', async () => {
  for (const [password, line] of [
    ['"tell nobody"', 'password=""tell nobody""'],
    [' tell-nobody', 'password=" tell-nobody"'],
    ['tell-nobody\u00a0', 'password="tell-nobody\u00a0"'],
    ['tell "nobody"', 'password=tell "nobody"'],
  ] as const) {
    const { asked, driver } = answering({ exitCode: 0 }, password);
    await driver.status();
    assert.ok(asked[0]?.stdin.split('\n').includes(line), line);
  }
});
