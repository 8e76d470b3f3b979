import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { inProcess } from '../../e2e/in-process.ts';
import { tempFolder } from '../observe/probe-helpers.ts';

test('an unreadable event log causes a warning, and the report only lacks its outages', async (t) => {
  const state = tempFolder(t);
  mkdirSync(join(state, 'events.ndjson'));
  const inventory = resolve('inventory/example');
  const ran = await inProcess(['report', '--offline', '--state', state, '--inventory', inventory]);
  assert.equal(ran.code, 0, ran.stderr);
  assert.match(ran.stderr, /cannot read .*events\.ndjson: not a regular file/);
  assert.match(ran.stdout, /## Outages\n\nNone\./);
});
