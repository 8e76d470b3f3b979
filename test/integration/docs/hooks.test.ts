/** docs/reference/inventory.md lists exactly the environment variables that the code passes to each kind of program. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const SECTIONS = readFileSync('docs/reference/inventory.md', 'utf8').split(/^###? /m);

/** The heading of each section, and the file that builds that kind of program's environment. */
const SOURCES = [
  ['Failover hooks', 'lib/act/operation/hooks.ts'],
  ['Exec checks', 'lib/observe/probes/exec.ts'],
  ['Exec notification targets', 'lib/tell/notify/channels/deliver.ts'],
  ['Fence agents', 'lib/fence/agent.ts'],
] as const;

/** Matches an upper-case key of an object literal, also in shorthand form. */
const ENVIRONMENT_KEY = /(?<=^ +|env: \{ (?:[^}\n]*, )?)[A-Z][A-Z_]+(?=[:,] )/gm;

for (const [heading, file] of SOURCES)
  test(`"${heading}" lists the variables that ${file} sets`, () => {
    const section = SECTIONS.find((text) => text.startsWith(`${heading}\n`)) ?? '';
    const documented = section.match(/(?<=^\| `)[A-Z][A-Z_]+(?=` \|)/gm) ?? [];
    const passed = readFileSync(file, 'utf8').match(ENVIRONMENT_KEY) ?? [];
    assert.ok(documented.length >= 2);
    assert.deepEqual(documented.toSorted(), passed.toSorted());
  });
