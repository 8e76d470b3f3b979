import assert from 'node:assert/strict';
import { test } from 'node:test';
import { main } from '../../../../lib/cli/main.ts';
import { systemRuntime } from '../../../../lib/cli/system-runtime.ts';
import type { Event } from '../../../../lib/model/events.ts';
import { escapeWorkflowCommands } from '../../../../lib/tell/progress/github-actions.ts';
import { createReporter } from '../../../../lib/tell/progress/reporter.ts';
import { COMMANDS } from '../../../../scripts/commands.ts';
import { EVENTS } from '../../../integration/tell/events.ts';
import { NOW } from '../../../support/decide/parts.ts';

/** The lines that a job's log gets, without the times. */
async function log(events: readonly Event[], json = false): Promise<string[]> {
  const lines: string[] = [];
  const reporter = createReporter({
    io: {
      err: (text) => void lines.push(json ? text : text.slice(20)),
      workflow: (line) => void lines.push(line),
      tty: false,
      columns: 1000,
    },
    clock: { now: () => NOW, sleep: () => Promise.resolve() },
    level: 'info',
    json,
    steps: true,
  });
  for (const event of events) reporter.report(event);
  await reporter.end();
  return lines;
}

const other = <E extends { operation: string; container: string }>(event: E): E => ({
  ...event,
  operation: 'op-2',
  container: 'web',
});

test('groups the lines of each operation, and alternates between concurrent operations', async () => {
  assert.deepEqual(
    await log([
      EVENTS['operation-started'],
      other(EVENTS['operation-started']),
      EVENTS['step-done'],
      { ...EVENTS['operation-ended'], status: 'done', text: 'it runs' },
      other(EVENTS['step-done']),
    ]),
    [
      '::group::dns: op-1',
      'dns: op-1 started',
      '::endgroup::',
      '::group::web: op-2',
      'web: op-2 started',
      '::endgroup::',
      '::group::dns: op-1, continued',
      'dns: restore: restored',
      '::endgroup::',
      'dns: op-1 done: it runs',
      '::notice title=dns::dns: op-1 done: it runs',
      '::group::web: op-2, continued',
      'web: restore: restored',
      '::endgroup::',
    ],
  );
});

test('the progress of concurrent operations opens no empty groups', async () => {
  const [started, progress] = [EVENTS['operation-started'], EVENTS['step-progress']];
  assert.deepEqual(
    await log([started, other(started), progress, other(progress), progress]),
    await log([started, other(started)]),
  );
});

test('a step that ends with a warning has the mark of one', async () => {
  const [started, done] = [EVENTS['step-started'], EVENTS['step-done']];
  const lines = await log([started, { ...done, note: 'warning: hook exited with code 2' }, started, done]);
  assert.deepEqual(
    lines.filter((line) => line.endsWith('[0 s]')).map((line) => line[0]),
    ['⚠', '✔'],
  );
});

test('Listr2 shows each step in order, and a failed one before the result, which does not repeat it', async () => {
  const [started, done] = [EVENTS['step-started'], EVENTS['step-done']];
  const failed = { ...EVENTS['step-failed'], note: 'no space' };
  const ended = { ...EVENTS['operation-ended'], status: 'failed', text: 'no space' } as const;
  const hook = { ...done, step: 'hook', note: 'none', skipped: true } as const;
  const lines = await log([
    started,
    other(started),
    other(done),
    failed,
    ended,
    other({ ...started, step: 'hook' }),
    other(hook),
    other({ ...started, step: 'start' }),
  ]);
  assert.deepEqual(
    lines.map((line) => line.replace(/^::(\w+).*/, '$1')),
    [
      'group',
      '❯ dns: restore',
      'endgroup',
      'group',
      '❯ web: restore',
      '✔ web: restore: restored [0 s]',
      'endgroup',
      'group',
      '✖ dns: restore [0 s] [FAILED: no space]',
      'warning',
      'endgroup',
      'dns: op-1 failed: see above',
      'error',
      'group',
      '❯ web: hook',
      '↓ web: hook [SKIPPED: none]',
      '❯ web: start',
      'endgroup',
      '✖ web: start [0 s] [FAILED: interrupted]',
    ],
  );
});

test('only events that need attention become annotations', async () => {
  const commands = async (event: Event): Promise<string[]> =>
    (await log([event]))
      .filter((line) => /^::(?:error|warning|notice)/.test(line))
      .map((line) => line.split('::')[1] ?? '');
  const found: Record<string, string> = {};
  for (const [kind, event] of Object.entries(EVENTS)) found[kind] = (await commands(event)).join();
  assert.deepEqual(Object.fromEntries(Object.entries(found).filter(([, commanded]) => commanded !== '')), {
    note: 'warning title=dns',
    availability: 'error title=dns is down',
    'step-failed': 'warning title=dns%3A restore failed',
    'operation-ended': 'error title=dns',
    reconciled: 'notice title=dns',
  });
});

test('untrusted text cannot inject a workflow command into an annotation or a line', async () => {
  const lines = await log([{ ...EVENTS.note, text: '100 %\r\n::error::done, it: fine' }]);
  assert.equal(lines.at(-1), '::warning title=dns::100 %25%0D%0A::error::done, it: fine');
  assert.equal(
    escapeWorkflowCommands('a\n::error::x\n  ::add-mask::y ##[group]z'),
    'a\n: :error::x\n  : :add-mask::y ## [group]z',
  );
});

test('--json prints only events', async () => {
  for (const line of await log([EVENTS['operation-started'], EVENTS['step-failed']], true)) JSON.parse(line);
});

test('workflow commands are printed only if GITHUB_ACTIONS is set', async () => {
  const ran = async (env: Record<string, string>): Promise<string> => {
    let text = '';
    const write = (line: string): void => void (text += `${line}\n`);
    const runtime = systemRuntime({ PATH: process.env['PATH'], ...env });
    const { signal } = new AbortController();
    const io = { out: write, err: write, tty: false, columns: 100 };
    await main(['validate', '--inventory', '/nowhere/::x'], COMMANDS, { runtime, io, signal, cwd: '/' });
    return text;
  };
  assert.doesNotMatch(await ran({}), /^::/m);
  assert.match(
    await ran({ GITHUB_ACTIONS: 'true' }),
    /^::error title=proxwarden validate::.*\/nowhere\/::x/m,
  );
});
