/** Checks the threat model: every threat has a defense and an existing test. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

test('every defense in the README names a test that exists', () => {
  const defenses = readFileSync('test/integration/security/README.md', 'utf8');
  const rows = defenses.match(/^(?:- |\| (?!input |---)).*/gm) ?? [];
  assert.ok(rows.length > 25);
  const sources = readdirSync('test', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts') && !name.endsWith('threats.test.ts'))
    .map((name) => readFileSync(join('test', name), 'utf8'))
    .join('\n');
  for (const row of rows) {
    const title = (row.startsWith('|') ? /`([^`]+)` \|$/ : /^- `([^`]+)`/).exec(row)?.[1];
    assert.ok(title !== undefined, row);
    // A table of cases has a fixed part and the name of the case.
    const parts = title.split(/(?<=^refuses pathological YAML): | (?=is refused$)/);
    assert.ok(
      sources.includes(`'${title}'`) || (parts.length > 1 && parts.every((part) => sources.includes(part))),
      `no test is called ${title}`,
    );
  }
});
