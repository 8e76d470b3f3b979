/**
 * Runs the transcripts of the runbook, each section in a new lab, and compares the output with the runbook.
 * `UPDATE_DOCS=1 npm test -- docs/runbook` rewrites the output: review the change.
 */

import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { assertCurrent, executed } from './transcripts.ts';

const FILE = 'docs/runbook.md';

test('the runbook shows the real output of its commands', async () => {
  let wanted = '';
  for (const section of readFileSync(FILE, 'utf8').split(/(?=^## )/m)) wanted += await executed(section);
  assertCurrent(FILE, wanted);
});
