/** A log that receives both streams has each result once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printFailure, printOutcome } from '../../../../lib/cli/terminal/print.ts';
import { createReporter } from '../../../../lib/tell/progress/reporter.ts';
import { systemClock } from '../../../../lib/util/clock.ts';
import { EXIT } from '../../../../lib/util/errors.ts';

const OPERATION = { operation: 'op-1', container: 'web' };

function openLog() {
  const lines: string[] = [];
  const write = (line: string): void => void lines.push(line);
  const io = { out: write, err: write, tty: false, isOneLog: true, columns: 80, shownFailures: [] };
  const reporter = createReporter({
    io,
    clock: systemClock,
    level: 'info',
    json: false,
    steps: true,
    brief: true,
  });
  return { lines, io, reporter };
}

test('the result of a move is printed once', () => {
  const { lines, io, reporter } = openLog();
  reporter.report({ ...OPERATION, kind: 'operation-ended', of: 'failover', status: 'done', text: 'it runs' });
  printOutcome(io, 'it runs');
  assert.match(lines.join('\n'), /^.* web: failover done: it runs$/);
});

test('a failed restore is reported once', () => {
  const { lines, io, reporter } = openLog();
  const text = 'the archive is damaged';
  reporter.report({ ...OPERATION, kind: 'step-failed', step: 'restore', note: text });
  reporter.report({ ...OPERATION, kind: 'operation-ended', of: 'restore', status: 'failed', text });
  printFailure(io, { message: text, exitCode: EXIT.failed });
  assert.match(lines.join('\n'), /^.* web: restore failed: the archive is damaged$/);
});
