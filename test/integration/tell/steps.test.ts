import assert from 'node:assert/strict';
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { after, before, test } from 'node:test';
import { build } from 'esbuild';
import type { Event } from '../../../lib/model/events.ts';
import { EVENTS } from './events.ts';

/** A single process draws all stories, since each process costs a third of a second. */
let dir = '';
let child: ChildProcessWithoutNullStreams;
before(async () => {
  // The file is in this directory so that it finds the packages.
  mkdirSync('.build', { recursive: true });
  dir = mkdtempSync('.build/drawing-');
  const outfile = join(dir, 'drawing.mjs');
  await build({
    entryPoints: ['test/integration/tell/drawing.ts'],
    outfile,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: 'node20',
    logLevel: 'warning',
  });
  child = spawn(process.execPath, [outfile], { env: { PATH: process.env['PATH'], NO_COLOR: '1' } });
});
after(() => {
  child.kill();
  rmSync(dir, { recursive: true, force: true });
});

/** The printed lines, the seconds in front of them, and the text on the screen. The events come a second apart. */
async function draw(
  events: readonly Event[],
  {
    columns = 80,
    ascii = false,
    brief = false,
    staysMs,
  }: { brief?: boolean; columns?: number; ascii?: boolean; staysMs?: number } = {},
): Promise<{ lines: string[]; seconds: number[]; screen: string }> {
  const said = [untilZero(child.stdout), untilZero(child.stderr)] as const;
  child.stdin.write(`${JSON.stringify({ events, columns, ascii, brief, staysMs })}\n`);
  const [screen, printed] = await Promise.all(said);
  const lines = printed.trimEnd().split('\n');
  return {
    screen,
    lines: lines.map((line) => line.slice(20)),
    seconds: lines.map((line) => Number(line.slice(17, 19))),
  };
}

function untilZero(stream: Readable): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const take = (part: string): void => {
      text += part;
      if (!text.endsWith('\0')) return;
      stream.off('data', take);
      resolve(text.slice(0, -1));
    };
    stream.setEncoding('utf8').on('data', take);
    stream.once('end', () => reject(new Error(`the drawing process exited: ${text}`)));
  });
}

function step(name: string, kind: 'step-started' | 'step-done' | 'step-failed', operation = 'op-1'): Event {
  return { ...EVENTS[kind], step: name, operation };
}

const STARTED = 'dns: op-1';
const NOTE = 'warning: dns: look here';
const ENDED = 'dns: op-1 failed: disk full';

test('draws steps, and prints other messages after the list with their original times', async () => {
  const { lines, seconds, screen } = await draw([
    EVENTS['operation-started'],
    step('restore', 'step-started'),
    EVENTS.note,
    EVENTS['step-progress'],
    step('restore', 'step-done'),
    step('start', 'step-started'),
    step('start', 'step-done'),
    EVENTS['operation-ended'],
    { ...EVENTS.note, text: 'later' },
  ]);
  assert.deepEqual(lines, [NOTE, ENDED, 'warning: dns: later']);
  assert.deepEqual(seconds, [2, 7, 8]);
  assert.ok(screen.includes(STARTED));
  assert.match(screen, /restore \[3 s\]: restored/);
  assert.match(screen, /start \[1 s\]: restored/);
});

test('draws a failed step and unplanned steps, and omits steps that did not start', async () => {
  const { lines, screen } = await draw([
    EVENTS['operation-started'],
    step('restore', 'step-started'),
    step('restore', 'step-failed'),
    step('undo: copy', 'step-started'),
    step('undo: copy', 'step-done'),
    EVENTS['operation-ended'],
  ]);
  assert.match(lines[0] ?? '', /^dns: op-1 failed: /);
  assert.match(screen, /restore: disk full/);
  assert.match(screen, /roll back copy \[1 s\]: restored/);
  assert.doesNotMatch(screen, /start[: ].*restored/);
});

test('marks an interrupted operation, and does not hang', async () => {
  const { lines, screen } = await draw([
    EVENTS['operation-started'],
    step('restore', 'step-started'),
    EVENTS.note,
  ]);
  assert.deepEqual(lines, [NOTE]);
  assert.match(screen, /restore: interrupted/);
});

/** The last frame, which stays on the screen. */
function lastFrame(screen: string, title = 'dns: op-1'): string[] {
  // oxlint-disable-next-line no-control-regex -- removes cursor movements
  const plain = screen.replaceAll(/\u001b\[[0-9;?]*[A-Za-z]/g, '\n');
  const from = plain.lastIndexOf(title);
  return plain
    .slice(plain.lastIndexOf('\n', from) + 1)
    .split('\n')
    .map((line) => line.trimEnd())
    .filter((line) => line !== '');
}

const BATCH: readonly Event[] = [
  EVENTS['operation-started'],
  step('restore', 'step-started'),
  { ...EVENTS['operation-started'], operation: 'op-2', container: 'web' },
  step('restore', 'step-started', 'op-2'),
  step('restore', 'step-failed', 'op-2'),
  step('undo: copy', 'step-started', 'op-2'),
  step('undo: copy', 'step-done', 'op-2'),
  { ...EVENTS['operation-ended'], operation: 'op-2', container: 'web' },
  step('restore', 'step-done'),
  step('start', 'step-started'),
  step('start', 'step-done'),
  { ...EVENTS['operation-ended'], status: 'done', text: 'it runs' },
];

test('operations of a batch are drawn in one list, the steps of each below it', async () => {
  const { lines, screen } = await draw(BATCH);
  assert.deepEqual(lastFrame(screen), [
    '✔ dns: op-1',
    '  ✔ restore [7 s]: restored',
    '  ✔ start [1 s]: restored',
    '⚠ web: op-2',
    '  ✖ restore: disk full',
    '  ✔ roll back copy [1 s]: restored',
  ]);
  assert.deepEqual(lines, ['web: op-2 failed: disk full', 'dns: op-1 done: it runs']);
  assert.ok(
    screen.indexOf('web: op-2') < screen.indexOf('start [1 s]: restored'),
    'drawn while the other operation runs',
  );
});

test('the steps of a single failover stay on the screen with their times, apart from the routine ones', async () => {
  const alone = BATCH.filter((event) => 'operation' in event && event.operation === 'op-1');
  const proven = { ...EVENTS['step-done'], step: 'prove', note: 'the evidence' };
  const { screen } = await draw(alone.toSpliced(-1, 0, proven), { brief: true });
  assert.deepEqual(lastFrame(screen, 'dns: failover'), [
    '✔ dns: failover',
    '  ✔ restore [1 s]: restored',
    '  ✔ start [1 s]: restored',
  ]);
});

test('without --verbose, a step appears only if it has a result, or lasts', async () => {
  const events = [
    {
      ...EVENTS['operation-started'],
      steps: ['hooks before', 'delete pve2/101@3', 'restore', 'hooks after'],
    },
    step('hooks before', 'step-started'),
    { ...EVENTS['step-done'], step: 'hooks before', skipped: true as const },
    step('delete pve2/101@3', 'step-started'),
    step('delete pve2/101@3', 'step-done'),
    step('restore', 'step-started'),
  ];
  const { screen } = await draw(events, { brief: true, staysMs: 1500 });
  assert.doesNotMatch(screen, /hooks/);
  assert.match(screen, /delete \[1 s\]: restored\n[^\n]* restore\n/);
});

test('without --verbose, a finished operation of several keeps only its warnings, and a failed one all its steps', async () => {
  const warned = { ...EVENTS['step-done'], step: 'backup', note: 'warning: no space' };
  const { lines, screen } = await draw(BATCH.toSpliced(-1, 0, warned), { brief: true });
  assert.deepEqual(lastFrame(screen, 'dns: failover'), [
    '✔ dns: failover',
    '  ✔ backup: warning: no space',
    '⚠ web: failover',
    '  ✖ restore: disk full',
    '  ✔ roll back copy [1 s]: restored',
  ]);
  assert.deepEqual(lines, ['web: failover failed', 'dns: failover done: it runs']);
});

test('an operation that starts after all others have ended gets a new list', async () => {
  const { lines, screen } = await draw([
    ...BATCH,
    { ...EVENTS['operation-started'], operation: 'op-3', container: 'db' },
    { ...EVENTS['operation-ended'], operation: 'op-3', container: 'db' },
  ]);
  assert.ok(screen.lastIndexOf('db: op-3') > screen.lastIndexOf('web: op-2'));
  assert.deepEqual(lines.at(-1), 'db: op-3 failed: disk full');
});

test('nothing is wider than a narrow terminal, and one without UTF-8 gets ASCII', async () => {
  const long = [
    {
      ...EVENTS['operation-started'],
      of: 'backup' as const,
      what: 'from pve1 → pve2, “with” all that belongs to it',
    },
    ...BATCH.slice(1),
  ];
  const { screen } = await draw(long, { columns: 30, ascii: true });
  for (const line of lastFrame(screen)) assert.ok(line.length <= 30, line);
  // oxlint-disable-next-line no-control-regex -- matches the ASCII range
  assert.doesNotMatch(screen, /[^\u0000-\u007f]/);
  assert.match(screen, /x restore: disk full/);
});

test('a finished step is wrapped, not cut off', async () => {
  const note = `${'the node is off, '.repeat(8)}so the copy may start`;
  const done = { ...EVENTS['step-done'], step: 'restore', note };
  const frame = lastFrame(
    (await draw([EVENTS['operation-started'], done, EVENTS['operation-ended']])).screen,
  );
  assert.ok(
    frame
      .map((line) => line.trim())
      .join(' ')
      .includes(`restore: ${note}`),
    frame.join('\n'),
  );
  for (const line of frame) assert.ok(line.length <= 80, line);
});

test('a held note about the queue is dropped if that guest has started since', async () => {
  const queued = (container: string): Event => ({ kind: 'note', level: 'info', container, text: 'queued' });
  const second = { operation: 'op-2', container: 'web' };
  const { lines } = await draw([
    EVENTS['operation-started'],
    queued('web'),
    queued('db'),
    { ...EVENTS['operation-started'], ...second },
    EVENTS['operation-ended'],
    { ...EVENTS['operation-ended'], ...second },
  ]);
  assert.deepEqual(
    lines.filter((line) => line.endsWith('queued')),
    ['db: queued'],
  );
});

for (const archive of [
  'vzdump-lxc-101-2026_11_22-09_18_58.tar.zst',
  'vzdump-qemu-201-2026_11_22-09_18_58.vma.zst',
])
  test(`shortens ${archive} to its time if the result would not fit`, async () => {
    const note = `nas:backup/${archive} restored on pve2, with all that it held`;
    const events = [
      EVENTS['operation-started'],
      step('restore', 'step-started'),
      { ...EVENTS['step-done'], step: 'restore', note },
      EVENTS['operation-ended'],
    ];
    const shown = async (columns: number) => lastFrame((await draw(events, { columns })).screen).join('\n');
    assert.match(await shown(80), /restore \[1 s\]: backup 2026-11-22 09:18 restored on pve2, with/);
    assert.ok((await shown(160)).includes(note));
  });

test('draws a planned step that runs after an unplanned one', async () => {
  const { screen } = await draw([
    EVENTS['operation-started'],
    step('restore', 'step-started'),
    step('restore', 'step-failed'),
    step('restore #2', 'step-started'),
    step('restore #2', 'step-done'),
    step('start', 'step-started'),
    step('start', 'step-done'),
    EVENTS['operation-ended'],
  ]);
  assert.match(
    lastFrame(screen).join('\n'),
    /✔ restore \(attempt 2\) \[1 s\]: restored\n {2}✔ start \[1 s\]: restored$/,
  );
});

test('shows a wait in the queue on the step that follows it', async () => {
  const { screen } = await draw([
    EVENTS['operation-started'],
    step('wait for turn', 'step-started'),
    step('wait for turn', 'step-done'),
    step('restore', 'step-started'),
    step('restore', 'step-done'),
    EVENTS['operation-ended'],
  ]);
  assert.match(screen, /restore \[1 s\]: /);
  assert.match(screen, /restore \(queued\)/);
  assert.doesNotMatch(screen, /restore \(not needed|wait for turn|wait in queue/);
});

test('a resumed operation shows what was done earlier', async () => {
  const { lines, screen } = await draw([
    EVENTS['operation-resumed'],
    step('start', 'step-started'),
    step('start', 'step-done'),
    EVENTS['operation-ended'],
  ]);
  assert.deepEqual(lines, [ENDED]);
  assert.match(screen, /dns: op-1 resumed after the step "restore"/);
  assert.match(screen, /restore: done earlier/);
});

test('tolerates steps of an operation that was not announced', async () => {
  const { lines } = await draw([EVENTS['step-started'], EVENTS['step-done'], EVENTS['operation-ended']]);
  assert.deepEqual(lines, [ENDED]);
});

test('drawing a long list uses little CPU time', async () => {
  const note = 'node pve1 is silent, and its plug says off, and so on and on and on'.padEnd(100, '.');
  const steps = Array.from({ length: 30 }, (_, index): readonly Event[] => [
    step(`step ${index}`, 'step-started'),
    { ...EVENTS['step-done'], step: `step ${index}`, operation: 'op-1', note },
  ]);
  const events = [EVENTS['operation-started'], ...steps.flat(), step('last', 'step-started')];
  const staysMs = 2000;
  const { lines } = await draw(events, { staysMs });
  const spentMs = Number(lines.find((line) => /^\s*\d+$/.test(line)));
  assert.ok(spentMs > 0 && spentMs < staysMs / 4, `${spentMs} ms of ${staysMs}: ${lines.join('|')}`);
});

test('the finished list has labels, and omits steps that were skipped or not needed', async () => {
  const { screen } = await draw([
    { ...EVENTS['operation-started'], steps: ['prove', 'retire', 'lift protection'] },
    step('retire', 'step-started'),
    step('retire', 'step-done'),
    step('lift protection', 'step-started'),
    { ...EVENTS['step-done'], step: 'lift protection', skipped: true },
    { ...EVENTS['operation-ended'], status: 'done' },
  ]);
  assert.deepEqual(lastFrame(screen), ['✔ dns: op-1', '  ✔ disable autostart [1 s]: restored']);
});
