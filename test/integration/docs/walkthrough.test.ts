/**
 * Plays the walkthrough in one lab, on the inventory that its `init` writes, and compares the output with the page.
 * `UPDATE_DOCS=1 npm test -- docs/walkthrough` rewrites the output: review the change.
 */

import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { assertCurrent, executed } from './transcripts.ts';

const FILE = 'docs/walkthrough.md';

test('the walkthrough shows the real output of its commands, and the real notifications', async () => {
  assertCurrent(FILE, await executed(readFileSync(FILE, 'utf8'), 'test/integration/docs/walkthrough'));
});
