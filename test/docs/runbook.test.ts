/**
 * Runs every command of the runbook in a lab, and compares the output with the runbook. `UPDATE_DOCS=1 npm test --
 * docs/runbook` rewrites the output: review the change.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { executed } from './runbook.ts';

const FILE = 'docs/runbook.md';

test('the runbook shows the real output of its commands', async () => {
  const text = readFileSync(FILE, 'utf8');
  const { text: wanted, commands } = await executed(text);
  assert.ok(commands > 10, String(commands));
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(FILE, wanted);
  else assert.equal(text, wanted, 'run: UPDATE_DOCS=1 npm test -- docs/runbook');
});
