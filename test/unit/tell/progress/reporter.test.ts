import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Event } from '../../../../lib/model/events.ts';
import { INTERNAL } from '../../../../lib/model/internal.ts';
import { createReporter, type ReporterOptions } from '../../../../lib/tell/progress/reporter.ts';
import { EVENTS, IDLE } from '../../../integration/tell/events.ts';
import { NOW } from '../../../support/decide/parts.ts';

function recorder(patch: Partial<Omit<ReporterOptions, 'io'>> & { tty?: boolean; columns?: number } = {}) {
  const { tty = false, columns = 80, ...options } = patch;
  const lines: string[] = [];
  const time = { now: NOW };
  const reporter = createReporter({
    io: { err: (text) => void lines.push(text), tty, columns },
    clock: { now: () => time.now, sleep: () => Promise.resolve() },
    level: 'info',
    json: false,
    steps: false,
    ...options,
  });
  return { reporter, lines, time };
}

test('plain lines carry the time in UTC', () => {
  const { reporter, lines } = recorder();
  reporter.report(EVENTS.note);
  assert.deepEqual(lines, ['2026-11-22 12:00:00 warning: dns: look here']);
});

const levels: readonly (readonly [ReporterOptions['level'], readonly Event['kind'][]])[] = [
  ['error', []],
  ['warn', ['note', 'step-failed']],
  [
    'info',
    [
      'note',
      'counted',
      'verdict',
      'decision',
      'operation-started',
      'operation-resumed',
      'step-done',
      'step-failed',
      'operation-ended',
      'reconciled',
      'brake',
    ],
  ],
];
for (const [level, kinds] of levels)
  test(`level ${level}`, () => {
    const shown = Object.values(EVENTS).filter((event) => {
      const { reporter, lines } = recorder({ level });
      reporter.report(event);
      return lines.length > 0;
    });
    assert.deepEqual(
      shown.map((e) => e.kind),
      kinds,
    );
  });

test('an idle decision is logged only at debug level', () => {
  for (const level of ['info', 'debug'] as const) {
    const { reporter, lines } = recorder({ level });
    reporter.report(IDLE);
    assert.equal(lines.length, level === 'debug' ? 1 : 0);
  }
});

test('logs the progress of a step after 10, 30 and 70 seconds', () => {
  const { reporter, lines, time } = recorder();
  for (let second = 0; second <= 80; second += 1) {
    time.now = NOW + second * 1000;
    reporter.report({ ...EVENTS['step-progress'], text: `${second} s` });
  }
  assert.deepEqual(
    lines.map((l) => l.slice(-4)),
    ['10 s', '30 s', '70 s'],
  );
});

test('JSON output has one event per line, with its time', () => {
  const { reporter, lines } = recorder({ json: true });
  reporter.report(EVENTS.verdict);
  assert.deepEqual(JSON.parse(lines[0] ?? ''), {
    at: NOW,
    atIso: new Date(NOW).toISOString(),
    ...EVENTS.verdict,
    guest: EVENTS.verdict.container,
  });
});

test('JSON output on a terminal draws no step list', async () => {
  const { reporter, lines } = recorder({ json: true, tty: true, steps: true });
  reporter.report(EVENTS['operation-started']);
  reporter.report(EVENTS['step-done']);
  await reporter.end();
  assert.equal(lines.length, 2);
});

test('the end of an operation does not repeat why its step failed', () => {
  const { reporter, lines } = recorder();
  reporter.report(EVENTS['step-failed']);
  reporter.report(EVENTS['operation-ended']);
  assert.match(lines[1] ?? '', /dns: op-1 failed: see above$/);
});

test('the default output words a start and an error as sentences', () => {
  const { reporter, lines } = recorder({ brief: true });
  reporter.report({ ...EVENTS['operation-started'], of: 'start' });
  reporter.report(EVENTS['step-failed']);
  reporter.report({ ...EVENTS['operation-ended'], status: 'error' });
  assert.match(lines[0] ?? '', /dns: starting$/);
  assert.match(lines[2] ?? '', /dns: failover failed$/);
});

test('the default output has a line only for the steps that change something or warn', () => {
  const steps = [
    ['preflight', 'failure confirmed'],
    ['preflight', 'warning: nas is unreachable'],
    ['prove', 'CT 101 is off because pve1 is fenced'],
    ['start #2', 'CT 1000101 started'],
    ['delete pve1/101@0', 'deleted CT 101 on pve1'],
  ] as const;
  const shown = (options: Parameters<typeof recorder>[0]): string[] => {
    const { reporter, lines } = recorder(options);
    for (const [step, note] of steps) reporter.report({ ...EVENTS['step-done'], step, note });
    return lines.map((line) => line.replace(/^.*? dns: /, ''));
  };
  assert.deepEqual(shown({ brief: true }), [
    'preflight: warning: nas is unreachable',
    'start (attempt 2): CT 1000101 started',
    'deleted CT 101 on pve1',
  ]);
  for (const options of [{}, { brief: true, json: true }, { brief: true, level: 'debug' }] as const)
    assert.equal(shown(options).length, steps.length);
});

test('the default output shows a routine step whose note is notable', () => {
  const { reporter, lines } = recorder({ brief: true });
  const note = 'CT 101 is probably off';
  reporter.report({ ...EVENTS['step-done'], step: 'prove', note, [INTERNAL]: { isNotable: true } });
  assert.match(lines.join(), /dns: verify source is off: CT 101 is probably off$/);
});

test('the end of an operation does not repeat why its rollback failed, but keeps new information', () => {
  const { reporter, lines } = recorder();
  const failed = EVENTS['step-failed'];
  const ended = EVENTS['operation-ended'];
  reporter.report({ ...failed, note: 'pve1 is silent (595)' });
  reporter.report({ ...failed, step: 'undo: source', note: 'no route to pve1' });
  const text = 'pve1 is silent (595); and it could not be undone: undo: source: no route to pve1';
  reporter.report({ ...ended, text });
  assert.match(lines[2] ?? '', /: see above; and it could not be undone: undo: source$/);
  reporter.report({ ...ended, text: 'pve1 is silent (595); if it goes on failing, it is failed over' });
  assert.match(lines[3] ?? '', /: see above; if it goes on failing, it is failed over$/);
  reporter.report({ ...ended, text: 'all targets failed: pve2: pve1 is silent (595)' });
  assert.match(lines[4] ?? '', /: all targets failed: pve2$/);
});

test('wraps long lines on a terminal, but not in a log', () => {
  const text = Array.from({ length: 30 }, () => 'word').join(' ');
  for (const tty of [true, false]) {
    const { reporter, lines } = recorder({ tty, columns: 40 });
    reporter.report({ ...EVENTS.note, text });
    assert.equal(lines.join('\n').includes('\n'), tty);
  }
});

test('prints a message at once on a terminal if no step list is shown', () => {
  const { reporter, lines } = recorder({ tty: true, steps: true });
  reporter.report(EVENTS.note);
  assert.equal(lines.length, 1);
});
