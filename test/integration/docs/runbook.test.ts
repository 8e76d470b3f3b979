/**
 * Runs the transcripts of the runbook and of the topic pages, each section in a new lab, and compares the output with the
 * page. `RECORD=1 npm test -- docs/runbook` rewrites the output: review the change.
 */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { OBSTACLES } from '../../faults/obstacles/table.ts';
import { assertCurrent, executed } from './transcripts.ts';

const RUNBOOK = 'docs/runbook.md';

for (const page of [RUNBOOK, 'docs/backups.md', 'docs/maintenance.md', 'docs/reference/commands.md'])
  test(`${page} shows the real output of its commands`, async () => {
    let wanted = '';
    for (const section of readFileSync(page, 'utf8').split(/(?=^## )/m))
      wanted += section.includes('<!-- show') ? await executed(section) : section;
    assertCurrent(page, wanted);
  });

const REFUSALS = [...readFileSync(RUNBOOK, 'utf8').matchAll(/^\| (".*?") \| (?:`(\w+)` )?\|/gm)].map(
  ([, texts = '', gate]) => ({ texts, gate }),
);

test('the runbook lists a refusal for each precondition that can block a confirmed failover or a failback', () => {
  const listed = new Set(REFUSALS.flatMap(({ gate }) => gate ?? []));
  const blocking = Object.entries(OBSTACLES).filter(([, obstacles]) => typeof obstacles !== 'string');
  assert.deepEqual(
    blocking.map(([gate]) => gate).filter((gate) => !listed.has(gate)),
    [],
  );
  assert.deepEqual(
    [...listed].filter((gate) => !Object.hasOwn(OBSTACLES, gate)),
    [],
  );
});

test('each refusal in the runbook quotes a message of the code', () => {
  const lines = readdirSync('lib', { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => readFileSync(join('lib', file), 'utf8').split('\n'))
    .filter((line) => !/^\s*(?:\/?\*|\/\/)/.test(line));
  const quotes = REFUSALS.flatMap(({ texts }) =>
    [...texts.matchAll(/"(.*?)"/g)].map(([, quote = '']) => quote),
  );
  assert.ok(quotes.length > 30);
  const isInCode = (quote: string): boolean =>
    lines.some((line) => quote.split('…').every((part) => line.includes(part)));
  assert.deepEqual(
    quotes.filter((quote) => !isInCode(quote)),
    [],
  );
});
