import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHooks } from '../../../../lib/act/operation/hooks.ts';
import type { OperationContext } from '../../../../lib/act/operation/steps.ts';
import type { Operation } from '../../../../lib/model/operation.ts';
import { execFile } from '../../../../lib/system/exec.ts';
import { registerSecret } from '../../../../lib/util/redact.ts';
import { password } from '../../../secrets.ts';
import { dueWorld } from '../../../support/decide/world.ts';
import { script } from '../../../support/observe/probe-helpers.ts';
import { ActEnvironment } from '../environment.ts';

const HOOK = { path: '/hooks/notify', args: ['--loud', '$(id)'], timeoutMs: 1000 };

function operation(bench: ActEnvironment, data: Partial<Operation['data']> = {}): OperationContext {
  const context = bench.operation(data);
  context.op.action = dueWorld().decides().action;
  return context;
}

test('a hook gets its arguments unchanged, and only the hook variables in its environment and on stdin', async (t) => {
  const bench = new ActEnvironment(t);
  const context = operation(bench);
  assert.equal(await runHooks(context, 'before', [HOOK]), '1 of 1 succeeded');
  const [request] = bench.execs;
  assert.deepEqual(request?.args, HOOK.args);
  assert.equal(request?.file, HOOK.path);
  const { PATH, LC_ALL, HOME, ...facts } = request?.env ?? {};
  assert.ok(PATH !== undefined && LC_ALL !== undefined && HOME?.startsWith('/') === true);
  assert.deepEqual(JSON.parse(request?.stdin ?? ''), facts);
  assert.deepEqual(facts, {
    PROXWARDEN_HOOK: 'before',
    PROXWARDEN_OPERATION: context.op.id,
    PROXWARDEN_CONTAINER: 'dns',
    PROXWARDEN_CLUSTER: 'home',
    PROXWARDEN_FROM_CLUSTER: 'home',
    PROXWARDEN_FROM_NODE: 'pve1',
    PROXWARDEN_FROM_VMID: '101',
    PROXWARDEN_TO_CLUSTER: 'home',
    PROXWARDEN_TO_NODE: 'pve2',
    PROXWARDEN_TO_VMID: '1000101',
    PROXWARDEN_BACKUP: 'nas:backup/ct101-60min',
    PROXWARDEN_REASON: 'a test',
  });
});

test('hook variables name the actual target after a second attempt', async (t) => {
  const bench = new ActEnvironment(t);
  const target = { cluster: 'home', node: 'pve3' };
  await runHooks(operation(bench, { target, live: { vmid: 2_000_101, epoch: 2 } }), 'after', [HOOK]);
  assert.equal(bench.execs[0]?.env['PROXWARDEN_TO_NODE'], 'pve3');
  assert.equal(bench.execs[0]?.env['PROXWARDEN_TO_VMID'], '2000101');
});

test('stops at the first failing hook, and reports its first line', async (t) => {
  const bench = new ActEnvironment(t);
  bench.execResult = { exitCode: 7, stdout: 'ignored', stderr: 'not now\nbecause' };
  await assert.rejects(
    runHooks(operation(bench), 'before', [HOOK, HOOK]),
    /^FailedError: hook \/hooks\/notify exited with code 7: not now$/,
  );
  assert.equal(bench.execs.length, 1);
});

test('masks a secret in a hook’s output, even where the output is truncated', async (t) => {
  const secret = password('hook');
  registerSecret(secret);
  const bench = new ActEnvironment(t);
  const context = operation(bench);
  for (const before of ['login with ', 'x'.repeat(190)]) {
    bench.execResult = { exitCode: 1, stdout: '', stderr: `${before}${secret}` };
    await assert.rejects(runHooks(context, 'before', [HOOK]), (error: Error) =>
      error.message.endsWith(`: ${before}***`),
    );
  }
});

test('a hook that times out has failed', async (t) => {
  const bench = new ActEnvironment(t);
  bench.execResult = { exitCode: null, stdout: '', stderr: '', failure: 'timed out after 1 s' };
  await assert.rejects(runHooks(operation(bench), 'before', [HOOK]), /notify timed out after 1 s$/);
});

test('the step is skipped if there are no hooks', async (t) => {
  assert.deepEqual(await runHooks(operation(new ActEnvironment(t)), 'after', []), {
    note: 'no hooks configured',
    result: 'skipped',
  });
});

test('a real hook inherits only HOME, and no shell expands its arguments', async (t) => {
  const { file } = script(
    t,
    'hook',
    'cat >/dev/null; echo "$1|$PROXWARDEN_CONTAINER|$SECRET|$HOME" >&2; exit 1',
  );
  const context = operation(new ActEnvironment(t));
  const real: OperationContext = {
    ...context,
    runtime: { ...context.runtime, exec: execFile, env: { HOME: '/home/owner' } },
  };
  process.env['SECRET'] = password('hook');
  t.after(() => delete process.env['SECRET']);
  await assert.rejects(
    runHooks(real, 'before', [{ path: file, args: ['$(id); `id`'], timeoutMs: 5000 }]),
    (error: Error) => error.message.endsWith(": $(id); 'id'|dns||/home/owner"),
  );
});
