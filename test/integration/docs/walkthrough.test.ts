/**
 * Plays the walkthrough on three nodes of a lab, with the inventory that its `init` writes, and compares the output with
 * the page. `RECORD=1 npm test -- docs/walkthrough` rewrites the output below each comment: review the change.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { wrapLines } from '../../../lib/tell/formats/wrap.ts';
import { assertCurrent, executed, type OpenStage } from './transcripts.ts';
import { setUpHome, WALKTHROUGH_LAB } from './walkthrough-lab.ts';

const FILE = 'docs/walkthrough.md';
const PAGE = readFileSync(FILE, 'utf8');

const QUESTION = /[?)] [[(]|\(not shown\):$|^Address of|^Press Enter|^Your ntfy/;

/** The page must have every question, and only lines that `init` prints. */
function assertSameDialogue(printed: readonly string[]): void {
  const [, dialogue = ''] = /\$ proxwarden init\n(.*?)\n```/s.exec(PAGE) ?? [];
  const shown = dialogue.split('\n').filter((line) => line !== '…');
  const lines = printed.flatMap((line) =>
    wrapLines(line.replace(/SERVER$/, 'ntfy.sh'), 80, true).split('\n'),
  );
  assert.deepEqual(
    shown,
    lines.filter((line) => shown.includes(line) || QUESTION.test(line)),
  );
}

test('the walkthrough shows the real output of its commands, and the real notifications', async (t) => {
  const setUp = async (lab: OpenStage): Promise<void> => assertSameDialogue(await setUpHome(t, lab));
  assertCurrent(FILE, await executed(PAGE, WALKTHROUGH_LAB, setUp));
});
