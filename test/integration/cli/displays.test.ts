import assert from 'node:assert/strict';
import { test } from 'node:test';
import { colorize } from '../../../lib/cli/terminal/color.ts';
import { isTransition } from '../../../lib/model/events.ts';
import { table } from '../../../lib/tell/formats/tables.ts';
import { wrapText } from '../../../lib/tell/formats/wrap.ts';
import { formatEvent } from '../../../lib/tell/progress/format.ts';
import { createReporter } from '../../../lib/tell/progress/reporter.ts';
import { statusTable, type StatusRow } from '../../../lib/tell/views/status-table.ts';
import { EVENTS } from '../tell/events.ts';

test('the status table names a VM and its failures without a legend', () => {
  const row: StatusRow = {
    container: 'home',
    type: 'qemu',
    mode: 'protect',
    verdict: 'unhealthy',
    failures: '45/3',
    where: 'pve2/3000201@3',
    latencyMs: null,
    cooldownUntil: null,
    failoversWithinDay: 0,
    maintenance: null,
    error: null,
    detail: 'refused',
  };
  const lines = statusTable([row, { ...row, failures: '2/3', where: 'home/?' }], 200).split('\n');
  assert.deepEqual(
    lines.map((line) => line.split(/ {2,}/).slice(3, 5)),
    [
      ['FAILURES', 'LOCATION'],
      ['45', 'VM 3000201 on pve2'],
      ['2 of 3', 'unknown'],
    ],
  );
});

test('a table whose columns are too wide wraps its rows between them', () => {
  const volid = 'nas:backup/vzdump-qemu-1000201-2026_12_23-09_18_58.vma.zst';
  const text = table(['GUEST', 'VOLID', 'AGE', 'USE'], [['homeassistant', volid, '3 h 20 min', 'yes']], 80);
  assert.deepEqual(
    text.split('\n').filter((line) => line.length > 80),
    [],
  );
  assert.ok(text.includes(volid));
});

test('a guest is not split from its vmid', () => {
  assert.deepEqual(wrapText('restored as CT 1000101', 16, ''), ['restored as', 'CT 1000101']);
});

test('a skipped step is logged only at debug level and in JSON', () => {
  const count = (level: 'info' | 'debug', json: boolean): number => {
    const lines: string[] = [];
    const io = { err: (line: string) => void lines.push(line), tty: false, columns: 80 };
    const clock = { now: () => 0, sleep: () => Promise.resolve() };
    createReporter({ io, clock, level, json, steps: true }).report({ ...EVENTS['step-done'], skipped: true });
    return lines.length;
  };
  assert.deepEqual([count('info', false), count('debug', false), count('info', true)], [0, 1, 1]);
});

test('the decision of a dry run says "would", and stays out of the event log', () => {
  const dry = { ...EVENTS.decision, dryRun: true } as const;
  assert.match(formatEvent(dry) ?? '', /^dns: failover: would /);
  assert.deepEqual([EVENTS.decision, dry].map(isTransition), [true, false]);
});

test('the error state, required actions and risks are colored', () => {
  for (const word of ['ERROR STATE', 'requires action', 'require action', 'action required', 'split-brain'])
    assert.equal(colorize(`web ${word}`), `web \u001B[31m${word}\u001B[39m`);
  for (const word of ['REVIEW:', 'Dry run:']) assert.equal(colorize(word), `\u001B[33m${word}\u001B[39m`);
});
