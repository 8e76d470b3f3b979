import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { inProcess } from '../../support/e2e/in-process.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

test('an unreadable event log causes a warning, and the report only lacks its outages', async (t) => {
  const state = tempFolder(t);
  mkdirSync(join(state, 'events.ndjson'));
  const inventory = resolve('inventory/example');
  const ran = await inProcess(['report', '--offline', '--state', state, '--inventory', inventory]);
  assert.equal(ran.code, 0, ran.stderr);
  assert.match(ran.stderr, /cannot read .*events\.ndjson: not a regular file/);
  assert.match(ran.stdout, /## Outages\n\nNone\./);
});

test('--month selects the period, and is refused where it would have no effect', async (t) => {
  const common = ['--offline', '--state', tempFolder(t), '--inventory', resolve('inventory/example')];
  for (const [flags, code, output] of [
    ['--month last --format text', 0, /^No outages in \d{4}-\d\d\.$/m],
    ['--month last', 0, /^## Outages in \d{4}-\d\d$/m],
    ['--month May', 2, /"May" is not a month[^]*--month last/],
    ['--month last --format prometheus', 2, /omit --month/],
    ['--month last --drills', 2, /omit --month/],
  ] as const) {
    const ran = await inProcess(['report', ...flags.split(' '), ...common]);
    assert.equal(ran.code, code, ran.stderr);
    assert.match(`${ran.stdout}${ran.stderr}`, output);
  }
});
